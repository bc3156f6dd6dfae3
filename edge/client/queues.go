package client

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"net/http"
	"strconv"
	"time"

	"github.com/shortline/shortline"
)

// Queue is the line of a store: the last report, and what to expect now.
type Queue struct {
	ID        shortline.StoreID `json:"id"`
	Length    int               `json:"length"`      // people waiting at UpdatedAt; 0 also where the queue is not Reported
	WaitS     int               `json:"wait_s"`      // expected seconds until somebody who joins now is served; 0 also where it is not Known
	WaitHighS int               `json:"wait_high_s"` // nine of ten waits are shorter
	UpdatedAt time.Time         `json:"updated_at"`
	AgeS      float64           `json:"age_s"`

	WaitLowS      int       `json:"wait_low_s"` // one of ten waits is shorter
	Basis         Basis     `json:"basis"`
	ClosesFirst   bool      `json:"closes_first,omitempty"`    // the store closes before somebody who joins now would be served
	ReportedWaitS int       `json:"reported_wait_s,omitempty"` // where a wait was reported and not a length, which is then worked out from it
	ClosedUntil   time.Time `json:"closed_until,omitzero"`     // the store has said that it takes nobody until then; zero: it has not
}

// Reported tells whether there is a report of the queue, however old; without, the length means nothing.
func (q *Queue) Reported() bool { return !q.UpdatedAt.IsZero() }

// Known tells whether there is a wait to expect now. Without, the waits mean nothing: the store is closed, or nobody can tell.
func (q *Queue) Known() bool {
	return q.Basis != BasisNothing && (q.Basis != "" || q.Reported())
}

// Basis is what an expected wait rests on. Servers of older releases do not say it; then it is empty.
type Basis string

// What a wait can rest on.
const (
	BasisReport         Basis = "report"           // the last report
	BasisReportAndUsual Basis = "report_and_usual" // what is left of an old one, and what is usual at this hour
	BasisUsual          Basis = "usual"            // that alone
	BasisNothing        Basis = "nothing"          // there is no wait to expect; null in the API
)

// MarshalJSON implements json.Marshaler.
func (b Basis) MarshalJSON() ([]byte, error) {
	if b == "" || b == BasisNothing {
		return []byte("null"), nil
	}
	return json.Marshal(string(b))
}

// UnmarshalJSON implements json.Unmarshaler.
func (b *Basis) UnmarshalJSON(text []byte) error {
	if string(text) == "null" {
		*b = BasisNothing
		return nil
	}
	return json.Unmarshal(text, (*string)(b))
}

// QueueAnswer is the queue as it is.
type QueueAnswer struct {
	Answer `json:"-"`
	Queue
}

// QueueResult is the queue after an update, and how the update fared.
type QueueResult struct {
	Queue
	Applied bool   `json:"applied"`
	Reason  string `json:"reason,omitempty"` // why it was not applied
	Clamped bool   `json:"clamped"`          // the length was brought back into 0 to shortline.MaxQueueLength
}

// SetQueueAnswer is the answer to SetQueue.
type SetQueueAnswer struct {
	Answer `json:"-"`
	QueueResult
}

// SetQueuesAnswer is the answer to SetQueues, with a result for each update in their order.
type SetQueuesAnswer struct {
	Answer  `json:"-"`
	Results []QueuesResult `json:"results"`
}

// QueuesResult is either a QueueResult, or the id and the Error.
type QueuesResult struct {
	QueueResult
	Error *Problem `json:"error,omitempty"`
}

// WriteOptions says how to write; the zero value is right for most.
type WriteOptions struct {
	// IdempotencyKey makes the same write of another call, or of another run of the program, count once; the server keeps
	// it for at least 24 hours. Empty takes a new one for each call, so that the call's own repetitions count once.
	IdempotencyKey string
}

func (o WriteOptions) key() string {
	if o.IdempotencyKey != "" {
		return o.IdempotencyKey
	}
	return rand.Text()
}

// Queue returns the live queue of a store. An unknown id is shortline.ErrNotFound.
func (c *Client) Queue(ctx context.Context, id shortline.StoreID, o ReadOptions) (*QueueAnswer, error) {
	path, err := storePath(id, "/queue")
	if err != nil {
		return nil, err
	}
	return ask[QueueAnswer](ctx, c, o.get(path, nil))
}

// SetQueue reports what a store says of its line: see shortline.QueueUpdate. An invalid update is a *shortline.InvalidError and
// is not sent. An error whose OutcomeUnknown is true may be sent again with the same key.
func (c *Client) SetQueue(ctx context.Context, u shortline.QueueUpdate, o WriteOptions) (*SetQueueAnswer, error) {
	if err := u.Validate(); err != nil {
		return nil, err
	}
	return c.setQueue(ctx, newWireUpdate(u), o)
}

// CloseToday reports that the store takes nobody for the rest of its day, whatever its hours say. For another time use the ClosedUntil of SetQueue; one that
// has passed opens the store again.
func (c *Client) CloseToday(ctx context.Context, id shortline.StoreID, o WriteOptions) (*SetQueueAnswer, error) {
	return c.setQueue(ctx, wireUpdate{ID: id, ClosedUntil: "today"}, o)
}

func (c *Client) setQueue(ctx context.Context, w wireUpdate, o WriteOptions) (*SetQueueAnswer, error) {
	path, err := storePath(w.ID, "/queue")
	if err != nil {
		return nil, err
	}
	id := w.ID
	w.ID = ""
	body, err := json.Marshal(w)
	if err != nil {
		return nil, fmt.Errorf("queue of %s: %w", id, err)
	}
	return ask[SetQueueAnswer](ctx, c,
		call{method: http.MethodPost, path: path, body: body, contentType: "application/json",
			idempotency: o.key(), repeatable: true})
}

// SetQueues reports many queues in one request, applied in order. One that fails does not stop the others: look at the
// Error of each result. Updates are checked by the server alone.
func (c *Client) SetQueues(
	ctx context.Context, updates []shortline.QueueUpdate, o WriteOptions,
) (*SetQueuesAnswer, error) {
	var request struct {
		Updates []wireUpdate `json:"updates"`
	}
	request.Updates = make([]wireUpdate, len(updates))
	for i, u := range updates {
		request.Updates[i] = newWireUpdate(u)
	}
	body, err := json.Marshal(request)
	if err != nil {
		return nil, fmt.Errorf("%d queue updates: %w", len(updates), err)
	}
	out, err := ask[SetQueuesAnswer](ctx, c,
		call{method: http.MethodPost, path: "/v1/queues", body: body, contentType: "application/json",
			idempotency: o.key(), repeatable: true})
	if err == nil && len(out.Results) != len(updates) {
		return nil, fmt.Errorf("the server answered %d results to %d queue updates", len(out.Results), len(updates))
	}
	return out, err
}

// Time returns the time at the service, rounded down to a second, or zero where it does not tell. A device whose own
// clock may be wrong can date its observations by it.
func (c *Client) Time(ctx context.Context) (time.Time, error) {
	answer, _, err := c.do(ctx, call{method: http.MethodGet, path: "/v1/regions", repeatable: true}, new(struct{}))
	if err != nil {
		return time.Time{}, err
	}
	date, _ := http.ParseTime(answer.date)
	return date, nil
}

// wireUpdate is a shortline.QueueUpdate as the API reads it.
type wireUpdate struct {
	ID          shortline.StoreID `json:"id,omitempty"`
	Length      json.RawMessage   `json:"length,omitempty"` // null takes the last report back
	Delta       *int              `json:"delta,omitempty"`
	WaitS       *int              `json:"wait_s,omitempty"`
	ClosedUntil string            `json:"closed_until,omitempty"`
	ObservedAt  *time.Time        `json:"observed_at,omitempty"`
}

func newWireUpdate(u shortline.QueueUpdate) wireUpdate {
	w := wireUpdate{ID: u.ID, Delta: u.Delta, WaitS: u.WaitS}
	switch {
	case u.Withdraw:
		w.Length = json.RawMessage("null")
	case u.Length != nil:
		w.Length = strconv.AppendInt(nil, int64(*u.Length), 10)
	}
	if u.ClosedUntil != nil {
		w.ClosedUntil = u.ClosedUntil.UTC().Format(time.RFC3339Nano)
	}
	if !u.ObservedAt.IsZero() {
		at := u.ObservedAt.UTC()
		w.ObservedAt = &at
	}
	return w
}
