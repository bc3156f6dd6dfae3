package replication

import "time"

// Spending is how much of a rate limit a client has used since this node last reported it. It is added to the client's
// usage at the region's other nodes. Limits use the generic cell rate algorithm, with one request per interval Every.
// The region remembers at most Burst requests of a client.
type Spending struct {
	Subject string // identifies the client uniquely
	N       int
	Every   time.Duration
	Burst   int
}
