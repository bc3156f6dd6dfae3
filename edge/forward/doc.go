// Package forward gets a write to the primary region, where it is applied once.
//
// In the primary region, a Router gives each write to this node's Batcher. Elsewhere it gives the write to a Forwarder.
// The Forwarder sends it to a Peer, the receiver at a node of the primary region. A Directory says which region is the
// primary. That may change while writes are in flight.
//
// The package promises that a write is applied once, even if it is held, retried or answered late. If the outcome
// cannot be determined, it is reported as unknown. The package must not know what is in a write or where writes come
// from.
package forward
