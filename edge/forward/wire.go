package forward

import (
	"bytes"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/shortline/shortline"
	"github.com/shortline/shortline/internal/peer"
	"github.com/shortline/shortline/replication"
)

// Nodes exchange JSON, one line per write in both directions. A sender states its own version and the lowest version
// that its message needs. An unknown field from a node of the same or an older version can only be a mistake, so it is
// refused. An unknown field from a newer node is ignored. That node raises peer.Needs if ignoring the field would lose
// something.
const (
	peerWritesPath = "/internal/v1/writes"
)

// Limits of one request between nodes. Everything that the public API accepts fits within them.
const (
	maxPeerBytes      = 16 << 20
	maxPeerWrites     = 2000
	maxPeerItems      = 5000
	maxPeerWriteItems = 1000
	maxPeerScopeBytes = 1 << 10
	maxPeerTTL        = 7 * 24 * time.Hour
	maxPeerTimeout    = time.Minute
)

// wireWrite is one line of a request. Its timeout comes first on the line and is set anew for each attempt.
type wireWrite struct {
	// TimeoutMS is the caller's remaining time. It is relative, so clocks need not agree.
	TimeoutMS int64      `json:"timeout_ms,omitempty"`
	Key       wireIdem   `json:"idempotency"`
	Items     []wireItem `json:"items"`
}

type wireIdem struct {
	Scope string `json:"scope"`
	Key   string `json:"key"`
	Hash  string `json:"hash"`
	TTLMS int64  `json:"ttl_ms"`
}

type wireItem struct {
	Queue  *wireUpdate       `json:"queue,omitempty"`
	Put    *shortline.Store  `json:"put,omitempty"`
	Delete shortline.StoreID `json:"delete,omitempty"`
	Key    *wireKey          `json:"key,omitempty"`
	Use    *wireUse          `json:"use,omitempty"`   // since version 2
	Usual  *wireUsual        `json:"usual,omitempty"` // since version 3

	Conditional *wireConditional `json:"conditional,omitempty"` // since version 4
}

// wireUse is when an API key was used.
type wireUse struct {
	ID shortline.KeyID `json:"id"`
	At time.Time       `json:"at"`
}

// wireUsual is a store's usual line.
type wireUsual struct {
	ID    shortline.StoreID `json:"id"`
	Usual []byte            `json:"usual"`
	At    time.Time         `json:"at"`
}

type wireUpdate struct {
	ID         shortline.StoreID `json:"id"`
	Length     *int              `json:"length,omitempty"`
	Delta      *int              `json:"delta,omitempty"`
	ObservedAt *time.Time        `json:"observed_at,omitempty"`
	// Since version 3. A node that does not know these finds nothing to do in the update, and refuses it.
	WaitS       *int       `json:"wait_s,omitempty"`
	Withdraw    bool       `json:"withdraw,omitempty"`
	ClosedUntil *time.Time `json:"closed_until,omitempty"`
}

// versionOf returns the version that a node needs to take the write. An older node refuses only this write, so the
// others proceed.
func versionOf(w *replication.Write) int {
	needs := peer.Needs
	for i := range w.Items {
		it := &w.Items[i]
		switch u := it.Queue; {
		case it.If != nil:
			return 4
		case it.Usual != nil, u != nil && (u.WaitS != nil || u.Withdraw || u.ClosedUntil != nil):
			needs = 3
		case it.Use != nil:
			needs = max(needs, 2)
		}
	}
	return needs
}

// wireKey is an API key with the hash that shortline.Key never shows.
type wireKey struct {
	ID        shortline.KeyID     `json:"id"`
	Name      string              `json:"name"`
	Scopes    []shortline.Scope   `json:"scopes"`
	Stores    []shortline.StoreID `json:"stores,omitempty"`
	Hash      string              `json:"hash"`
	CreatedAt time.Time           `json:"created_at"`
	RevokedAt *time.Time          `json:"revoked_at,omitempty"`
	ExpiresAt *time.Time          `json:"expires_at,omitempty"`
}

// wireAnswer is one line of a response: the result of the write at that index in the request. Lines come in any order,
// each as soon as it is known.
type wireAnswer struct {
	Write    int          `json:"write"`
	Error    peerError    `json:"error,omitempty"`
	Detail   string       `json:"detail,omitempty"`
	Token    string       `json:"token,omitempty"`
	At       time.Time    `json:"at,omitzero"`
	Replayed bool         `json:"replayed,omitempty"`
	Items    []wireResult `json:"items,omitempty"`
}

type wireResult struct {
	Status   replication.Status `json:"status"`
	Rev      uint64             `json:"rev,omitempty"`
	Queue    *wireQueueResult   `json:"queue,omitempty"`
	ServiceS float64            `json:"service_s,omitempty"`
}

type wireQueueResult struct {
	Length    int       `json:"length"`
	UpdatedAt time.Time `json:"updated_at,omitzero"`
	Rev       uint64    `json:"rev,omitempty"`
	Applied   bool      `json:"applied,omitempty"`
	Reason    string    `json:"reason,omitempty"`
	Clamped   bool      `json:"clamped,omitempty"`
	// Notes are requested only by updates of version 3.
	Notes *shortline.LineNotes `json:"notes,omitempty"`
}

// peerError says why a write or a whole request failed. Every kind except peerUnknown means that nothing was written.
type peerError = peer.Kind

const (
	peerNotPrimary peerError = "not-primary"
	peerOverloaded           = peer.Overloaded
	peerClosed     peerError = "closed"
	peerExpired    peerError = "expired"   // the caller's time ran out first
	peerInvalid    peerError = "invalid"   // this write is invalid
	peerMismatch   peerError = "mismatch"  // replication.ErrIdempotencyMismatch
	peerFailed               = peer.Failed // the store did not take it
	peerUnknown    peerError = "unknown"

	// These apply to whole requests.
	peerUnauthorized = peer.Unauthorized
	peerSkewed       = peer.Skewed
	peerReplayed     = peer.Replayed
	peerMalformed    = peer.Malformed
	peerTooLarge     = peer.TooLarge
	peerTooNew       = peer.TooNew
	peerLoop         = peer.Loop
)

// encodeWrite makes the line of a write, without its timeout.
func encodeWrite(w *replication.Write) ([]byte, error) {
	k := w.Idempotency
	out := wireWrite{
		Key: wireIdem{
			Scope: k.Scope, Key: k.Key, Hash: hex.EncodeToString(k.BodyHash[:]), TTLMS: k.TTL.Milliseconds(),
		},
		Items: make([]wireItem, len(w.Items))}
	for i, item := range w.Items {
		it := &out.Items[i]
		if item.If != nil {
			it.Conditional = encodeConditional(item)
			continue
		}
		it.Put, it.Delete = item.Put, item.Delete
		if u := item.Queue; u != nil {
			it.Queue = &wireUpdate{ID: u.ID, Length: u.Length, Delta: u.Delta, WaitS: u.WaitS, Withdraw: u.Withdraw,
				ClosedUntil: u.ClosedUntil}
			if !u.ObservedAt.IsZero() {
				at := u.ObservedAt.UTC()
				it.Queue.ObservedAt = &at
			}
		}
		if k := item.Key; k != nil {
			it.Key = &wireKey{ID: k.ID, Name: k.Name, Scopes: k.Scopes, Stores: k.Stores,
				Hash:      hex.EncodeToString(k.Hash[:]),
				CreatedAt: k.CreatedAt, RevokedAt: k.RevokedAt, ExpiresAt: k.ExpiresAt}
		}
		if u := item.Use; u != nil {
			it.Use = &wireUse{u.ID, u.At.UTC()}
		}
		if u := item.Usual; u != nil {
			it.Usual = &wireUsual{u.ID, u.Usual, u.At.UTC()}
		}
	}
	var b bytes.Buffer
	enc := json.NewEncoder(&b)
	enc.SetEscapeHTML(false) // it would make some texts six times as long
	if err := enc.Encode(&out); err != nil {
		return nil, fmt.Errorf("encode a write for another node: %w", err)
	}
	return b.Bytes(), nil
}

// appendLine appends the line of a write with the time that its caller still has.
func appendLine(b, line []byte, timeout time.Duration) []byte {
	b = fmt.Appendf(b, `{"timeout_ms":%d,`, max(timeout.Milliseconds(), 1))
	return append(b, line[1:]...)
}

// incoming is one write of a request, or what is wrong with it.
type incoming struct {
	write   replication.Write
	timeout time.Duration
	fault   error
}

var errTooMany = fmt.Errorf("more than %d writes or %d items in one request; send fewer at a time",
	maxPeerWrites, maxPeerItems)

// decodeWrites parses a request. Unreadable input fails the whole request. A readable but invalid write gets its own
// fault. lenient ignores unknown fields.
func decodeWrites(body []byte, lenient bool) ([]incoming, error) {
	dec := json.NewDecoder(bytes.NewReader(body))
	if !lenient {
		dec.DisallowUnknownFields()
	}
	var writes []incoming
	items := 0
	for {
		var line *wireWrite
		if err := dec.Decode(&line); errors.Is(err, io.EOF) {
			break
		} else if err != nil {
			return nil, fmt.Errorf("write %d: %s", len(writes), strings.TrimPrefix(err.Error(), "json: "))
		}
		if line == nil {
			return nil, fmt.Errorf("write %d: is null; an object is required", len(writes))
		}
		if items += len(line.Items); items > maxPeerItems || len(writes) == maxPeerWrites {
			return nil, errTooMany
		}
		in := incoming{
			timeout: min(max(time.Duration(min(line.TimeoutMS, maxPeerTimeout.Milliseconds()))*time.Millisecond, 0),
				maxPeerTimeout),
		}
		in.write, in.fault = line.write()
		writes = append(writes, in)
	}
	if len(writes) == 0 {
		return nil, errors.New("the body is empty; a line of JSON for each write is required")
	}
	return writes, nil
}

// write validates a line as the public API validates client input.
func (w *wireWrite) write() (replication.Write, error) {
	var out replication.Write
	if n := len(w.Items); n < 1 || n > maxPeerWriteItems {
		return out, fmt.Errorf("items: has %d entries; 1 to %d are allowed", n, maxPeerWriteItems)
	}
	if w.TimeoutMS < 1 {
		return out, errors.New("timeout_ms: must be at least 1")
	}
	idem, err := w.Key.idempotency()
	if err != nil {
		return out, err
	}
	out.Idempotency, out.Items = idem, make([]replication.Item, len(w.Items))
	for i := range w.Items {
		if out.Items[i], err = w.Items[i].item(); err != nil {
			return replication.Write{}, fmt.Errorf("items[%d]: %w", i, err)
		}
	}
	return out, nil
}

func (k *wireIdem) idempotency() (*replication.Idempotency, error) {
	out := &replication.Idempotency{Scope: k.Scope, Key: k.Key, TTL: time.Duration(k.TTLMS) * time.Millisecond}
	switch {
	case k.Scope == "" || len(k.Scope) > maxPeerScopeBytes:
		return nil, fmt.Errorf("idempotency.scope: is %d bytes long; 1 to %d are allowed",
			len(k.Scope), maxPeerScopeBytes)
	case k.Key == "" || len(k.Key) > 255 || strings.IndexFunc(k.Key, peer.NotPrintable) >= 0:
		return nil, errors.New("idempotency.key: must be 1 to 255 printable ASCII characters without blanks")
	case k.TTLMS < 1 || k.TTLMS > maxPeerTTL.Milliseconds():
		return nil, fmt.Errorf("idempotency.ttl_ms: %d is not between 1 and %d", k.TTLMS, maxPeerTTL.Milliseconds())
	}
	if err := decodeHash(&out.BodyHash, k.Hash); err != nil {
		return nil, fmt.Errorf("idempotency.hash: %w", err)
	}
	return out, nil
}

func decodeHash(to *[32]byte, text string) error {
	if len(text) != hex.EncodedLen(len(to)) {
		return fmt.Errorf("is %d characters long, not %d", len(text), hex.EncodedLen(len(to)))
	}
	if _, err := hex.Decode(to[:], []byte(text)); err != nil {
		return errors.New("is not hexadecimal")
	}
	return nil
}

func (it *wireItem) item() (replication.Item, error) {
	set := 0
	for _, there := range []bool{it.Queue != nil, it.Put != nil, it.Delete != "", it.Key != nil, it.Use != nil,
		it.Usual != nil, it.Conditional != nil} {
		if there {
			set++
		}
	}
	if set != 1 {
		return replication.Item{}, fmt.Errorf(
			"exactly one of queue, put, delete, key, use, usual and conditional is required; %d are there", set)
	}
	switch {
	case it.Conditional != nil:
		return it.Conditional.item()
	case it.Queue != nil:
		u := &shortline.QueueUpdate{ID: it.Queue.ID, Length: it.Queue.Length, Delta: it.Queue.Delta,
			WaitS: it.Queue.WaitS, Withdraw: it.Queue.Withdraw, ClosedUntil: it.Queue.ClosedUntil}
		if at := it.Queue.ObservedAt; at != nil {
			if at.IsZero() { // a QueueUpdate would read this as absent
				return replication.Item{}, errors.New("observed_at: the year 1 is not between 1970 and 2200")
			}
			u.ObservedAt = *at
		}
		return replication.Item{Queue: u}, u.Validate()
	case it.Put != nil:
		it.Put.Normalize()
		return replication.Item{Put: it.Put}, it.Put.Validate()
	case it.Delete != "":
		_, err := shortline.ParseStoreID(string(it.Delete))
		return replication.Item{Delete: it.Delete}, err
	case it.Use != nil:
		_, err := shortline.ParseStoreID(string(it.Use.ID)) // same alphabet and length limit
		return replication.Item{Use: &shortline.KeyUse{ID: it.Use.ID, At: it.Use.At}}, err
	case it.Usual != nil:
		u := &shortline.UsualUpdate{ID: it.Usual.ID, Usual: it.Usual.Usual, At: it.Usual.At}
		return replication.Item{Usual: u}, u.Validate()
	}
	k := it.Key
	key := &shortline.Key{ID: k.ID, Name: k.Name, Scopes: k.Scopes, Stores: k.Stores, CreatedAt: k.CreatedAt,
		RevokedAt: k.RevokedAt, ExpiresAt: k.ExpiresAt}
	if _, err := shortline.ParseStoreID(string(k.ID)); err != nil { // same alphabet and length limit
		return replication.Item{}, fmt.Errorf("key %w", err)
	}
	if err := decodeHash(&key.Hash, k.Hash); err != nil {
		return replication.Item{}, fmt.Errorf("key.hash: %w", err)
	}
	return replication.Item{Key: key}, key.Validate()
}

// encodeResult returns the response line for the write at that index.
func encodeResult(write int, res replication.Result, token replication.Token) wireAnswer {
	out := wireAnswer{Write: write, Token: token.String(), At: res.At, Replayed: res.Replayed,
		Items: make([]wireResult, len(res.Items))}
	for i, item := range res.Items {
		out.Items[i] = wireResult{Status: item.Status, Rev: item.Rev, ServiceS: item.ServiceS}
		if q := item.Queue; q != nil {
			out.Items[i].Queue = &wireQueueResult{Length: q.Queue.Length, UpdatedAt: q.Queue.UpdatedAt,
				Rev:     q.Queue.Rev,
				Applied: q.Applied, Reason: q.Reason, Clamped: q.Clamped, Notes: q.Notes}
		}
	}
	return out
}

// result is the inverse of encodeResult for a write with that many items.
func (a *wireAnswer) result(items int) (replication.Result, replication.Token, error) {
	token, err := replication.ParseToken(a.Token)
	if err != nil {
		return replication.Result{}, token, err
	}
	if a.Error == peerMismatch {
		return replication.Result{At: a.At, Err: replication.ErrIdempotencyMismatch}, token, nil
	}
	if len(a.Items) != items {
		return replication.Result{}, token, fmt.Errorf("%d results came for %d items", len(a.Items), items)
	}
	res := replication.Result{At: a.At, Replayed: a.Replayed, Items: make([]replication.ItemResult, items)}
	for i, item := range a.Items {
		res.Items[i] = replication.ItemResult{Status: item.Status, Rev: item.Rev, ServiceS: item.ServiceS}
		if q := item.Queue; q != nil {
			res.Items[i].Queue = &shortline.QueueResult{
				Queue:   shortline.Queue{Length: q.Length, UpdatedAt: q.UpdatedAt, Rev: q.Rev},
				Applied: q.Applied, Reason: q.Reason, Clamped: q.Clamped, Notes: q.Notes}
		}
		// Handlers use Queue without a nil check if the status says that it is set.
		if (item.Status == replication.StatusQueue) != (item.Queue != nil) || item.Status < replication.StatusCreated {
			return replication.Result{}, token,
				fmt.Errorf("result %d has status %d, which does not go with what else it has", i, item.Status)
		}
	}
	return res, token, nil
}
