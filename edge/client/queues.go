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
	ID     shortline.StoreID `json:"id"`
	Length int               `json:"length"` // people waiting at UpdatedAt; 0 if not Reported
	// WaitS is the expected seconds until a person who joins now is served. It is 0 if the wait is not Known.
	WaitS     int       `json:"wait_s"`
	WaitHighS int       `json:"wait_high_s"` // nine of ten waits are shorter
	UpdatedAt time.Time `json:"updated_at"`
	AgeS      float64   `json:"age_s"`

	WaitLowS int   `json:"wait_low_s"` // one of ten waits is shorter
	Basis    Basis `json:"basis"`
	// ClosesFirst is true if the store closes before a person who joins now would be served.
	ClosesFirst bool `json:"closes_first,omitempty"`
	// ReportedWaitS is set if the store reported a wait. Length is then derived from it.
	ReportedWaitS int `json:"reported_wait_s,omitempty"`
	// ClosedUntil is set if the store reported that it takes nobody until then.
	ClosedUntil time.Time `json:"closed_until,omitzero"`
}

// Reported reports whether the queue has a report, of any age. If not, the length is meaningless.
func (q *Queue) Reported() bool { return !q.UpdatedAt.IsZero() }

// Known reports whether there is an expected wait now. If not, the waits are meaningless: the store is closed, or there
// is no estimate.
func (q *Queue) Known() bool {
	return q.Basis != BasisNothing && (q.Basis != "" || q.Reported())
}

// Basis says what an expected wait is based on. It is empty from servers of older releases.
type Basis string

// The values of Basis.
const (
	BasisReport         Basis = "report"           // the last report
	BasisReportAndUsual Basis = "report_and_usual" // an old report, blended with what is usual at this hour
	BasisUsual          Basis = "usual"            // only what is usual at this hour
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

// QueueAnswer is the current queue.
type QueueAnswer struct {
	Answer `json:"-"`
	Queue
}

// QueueResult is the queue after an update, and the update's outcome.
type QueueResult struct {
	Queue
	Applied bool   `json:"applied"`
	Reason  string `json:"reason,omitempty"` // why it was not applied
	Clamped bool   `json:"clamped"`          // the length was limited to between 0 and shortline.MaxQueueLength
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

// WriteOptions says how to write. The zero value suits most callers.
type WriteOptions struct {
	// IdempotencyKey makes a write count once, even across calls or runs of the program. The server keeps it for at
	// least 24 hours. If it is empty, each call gets a new key, which covers the call's own retries.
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

// SetQueue sends a store's report of its line (see shortline.QueueUpdate). An invalid update gives a
// *shortline.InvalidError and is not sent. If the error's OutcomeUnknown is true, the update may be retried with the
// same key.
func (c *Client) SetQueue(ctx context.Context, u shortline.QueueUpdate, o WriteOptions) (*SetQueueAnswer, error) {
	if err := u.Validate(); err != nil {
		return nil, err
	}
	return c.setQueue(ctx, newWireUpdate(u), o)
}

// CloseToday reports that the store takes nobody for the rest of its day, regardless of its hours. For another end
// time, call SetQueue with ClosedUntil. A time in the past reopens the store.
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
	return ask[SetQueueAnswer](ctx, c, call{
		method: http.MethodPost, path: path, body: body, contentType: "application/json",
		idempotency: o.key(), repeatable: true,
	})
}

// SetQueues sends many updates in one request. They are applied in order. A failed update does not stop the others, so
// check each result's Error. Only the server validates the updates.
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
	out, err := ask[SetQueuesAnswer](ctx, c, call{
		method: http.MethodPost, path: "/v1/queues", body: body, contentType: "application/json",
		idempotency: o.key(), repeatable: true,
	})
	if err == nil && len(out.Results) != len(updates) {
		return nil, fmt.Errorf("the server answered %d results to %d queue updates", len(out.Results), len(updates))
	}
	return out, err
}

// Time returns the service's time, rounded down to a second, or zero if the service sends none. A device whose own
// clock may be wrong can use it to date its observations.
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
	Length      json.RawMessage   `json:"length,omitempty"` // null withdraws the last report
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
