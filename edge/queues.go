package edge

import (
	"encoding/json"
	"math"
	"net/http"
	"strings"
	"time"

	"github.com/danielgtaylor/huma/v2"
	"github.com/labstack/echo/v4"

	"github.com/shortline/shortline"
	"github.com/shortline/shortline/replication"
)

const (
	maxUpdates   = 1000
	maxQueueBody = 4 << 10 // bytes of one update
	// clientKeyLife is how long the answer to a client's Idempotency-Key is kept.
	clientKeyLife = 24 * time.Hour
)

// QueueState is the line of one store: the last report and the wait expected now, from that report and the hour. The
// report's fields are null if there is no report or it was withdrawn. The waits are null if they are unknown or the
// store is closed.
type QueueState struct {
	ID        shortline.StoreID `json:"id" doc:"The store's id"`
	Length    *int              `json:"length" nullable:"true" minimum:"0" maximum:"1000000" doc:"People waiting, as last reported"`
	WaitS     *int              `json:"wait_s" nullable:"true" doc:"Expected wait now, in seconds; null if unknown or the store is closed"`
	WaitLowS  *int              `json:"wait_low_s" nullable:"true" doc:"One of ten waits is shorter"`
	WaitHighS *int              `json:"wait_high_s" nullable:"true" doc:"Nine of ten waits are shorter"`
	Basis     *string           `json:"basis" nullable:"true" doc:"The source of the waits: report, usual (the usual line for this hour), or report_and_usual (an old report blended with that)"`
	UpdatedAt *time.Time        `json:"updated_at" nullable:"true" doc:"When the length was observed"`
	AgeS      *int64            `json:"age_s" nullable:"true" doc:"Seconds since then"`
	// ReportedWaitS is set only if a wait was reported.
	ReportedWaitS *int       `json:"reported_wait_s,omitempty" doc:"The wait, if reported. length is derived from it"`
	ClosedUntil   *time.Time `json:"closed_until,omitempty" doc:"Set if the store said it takes nobody until then"`
	ClosesFirst   bool       `json:"closes_first,omitempty" doc:"Set only if the store closes before the wait ends"`
}

// queueState describes a store's line from q, which may not be in memory yet.
func queueState(id shortline.StoreID, sl *slot, a *attrs, q liveQueue, now time.Time) QueueState {
	state := QueueState{ID: id}
	if q.known() {
		at, age, length := q.updatedAt(), ageS(q.updatedAt(), now), q.length()
		state.Length, state.UpdatedAt, state.AgeS = &length, &at, &age
		if q.waitS > 0 {
			state.ReportedWaitS = ptr(int(q.waitS))
		}
	}
	if n := sl.notes.Load(); n != nil && n.closedUntil.After(now) {
		state.ClosedUntil = &n.closedUntil
	}
	if l := sl.line(a, q, sl.opening(a, now), now); l.known() {
		low, high := l.bounds()
		state.WaitS, state.WaitLowS, state.WaitHighS, state.Basis = &l.waitS, &low, &high, &basisText[l.Basis]
		state.ClosesFirst = l.late
	}
	return state
}

// QueueAnswer is the response to one queue update: the current queue and the update's outcome.
type QueueAnswer struct {
	QueueState
	Applied bool   `json:"applied" doc:"Whether this update changed the stored queue"`
	Reason  string `json:"reason,omitempty" doc:"Why the update was not applied"`
	Clamped bool   `json:"clamped" doc:"Whether the length had to be limited to the range 0 to 1,000,000"`
}

// queueAnswer describes the queue as the transaction left it. Memory may not have that queue yet, but supplies the
// other facts.
func (s *Server) queueAnswer(id shortline.StoreID, item replication.ItemResult, at time.Time) QueueAnswer {
	r := item.Queue
	var with slot
	a := &attrs{serviceS: item.ServiceS}
	if st := s.catalog.current.Load(); st != nil {
		if sl, rec, ok := st.find(id); ok {
			a = rec.attrs
			with.setHabit(sl.usual())
			with.notes.Store(sl.notes.Load())
		}
	}
	var q liveQueue
	if r.Queue.Rev > 0 {
		with.queueRev = r.Queue.Rev
		q = liveQueue{packedQueue: packQueue(&r.Queue), learned: uint32(math.Round(item.ServiceS * 100))}
	}
	if r.Notes != nil {
		with.setNotes(r.Notes)
		if r.Notes.WaitRev == r.Queue.Rev {
			q.waitS = uint32(r.Notes.WaitS)
		}
	}
	return QueueAnswer{QueueState: queueState(id, &with, a, q, at), Applied: r.Applied, Reason: r.Reason,
		Clamped: r.Clamped}
}

// getQueue answers GET /v1/stores/{id}/queue, from memory alone.
func (s *Server) getQueue(c echo.Context) error {
	sl, rec, pos, err := s.readStore(c)
	if err != nil {
		return err
	}
	state := queueState(rec.id, sl, rec.attrs, sl.live(), s.now())
	s.cover(&pos)
	return s.answer(c, http.StatusOK, pos.token, state)
}

// QueueBody is the JSON of one update: exactly one of length, delta, wait_s and closed_until.
type QueueBody struct {
	Length      ReportedLength `json:"length,omitzero" doc:"How many people wait; null takes the last report back"`
	Delta       *int           `json:"delta,omitempty" minimum:"-1000000" maximum:"1000000" doc:"How many people joined; negative if they left"`
	WaitS       *int           `json:"wait_s,omitempty" minimum:"0" maximum:"86400" doc:"The wait in seconds, for stores that do not count people"`
	ClosedUntil *string        `json:"closed_until,omitempty" doc:"Closes the store until this time, regardless of its hours. Send today for the rest of the day. A past time reopens it"`
	ObservedAt  *string        `json:"observed_at,omitempty" format:"date-time" doc:"When the line was observed; now if absent. A length older than the stored one is not applied"`
}

// ReportedLength is a length, or null.
type ReportedLength struct {
	People *int
	Null   bool
}

// UnmarshalJSON distinguishes null from an absent member.
func (l *ReportedLength) UnmarshalJSON(b []byte) error {
	l.Null = string(b) == "null"
	return json.Unmarshal(b, &l.People)
}

// Schema implements huma.SchemaProvider.
func (ReportedLength) Schema(huma.Registry) *huma.Schema {
	return &huma.Schema{
		Type: huma.TypeInteger, Nullable: true, Minimum: ptr(0.0), Maximum: ptr(float64(shortline.MaxQueueLength)),
	}
}

// parseTime reads a member that is a time.
func parseTime(name, value string) (time.Time, error) {
	at, err := time.Parse(time.RFC3339, value)
	if err != nil {
		return at, invalid(name, "%q is not a time in RFC 3339, such as 2026-11-23T09:00:00Z", clip(value))
	}
	if at.IsZero() { // the zero time means none
		return at, invalid(name, "the year 1 is not between 1970 and 2200")
	}
	return at, nil
}

// update parses one update. endOfDay returns when a store's day ends.
func (b QueueBody) update(
	id shortline.StoreID, endOfDay func(shortline.StoreID) time.Time,
) (u shortline.QueueUpdate, err error) {
	u = shortline.QueueUpdate{ID: id, Length: b.Length.People, Withdraw: b.Length.Null, Delta: b.Delta, WaitS: b.WaitS}
	if b.ObservedAt != nil {
		u.ObservedAt, err = parseTime("observed_at", *b.ObservedAt)
	}
	var badUntil error
	if b.ClosedUntil != nil {
		until := endOfDay(id)
		if *b.ClosedUntil != "today" {
			until, badUntil = parseTime("closed_until", *b.ClosedUntil)
		}
		u.ClosedUntil = &until
	}
	return u, joinFaults(err, badUntil, u.Validate())
}

// endOfDay returns when a store's day ends: at local midnight, or at closing time if it is still open then and closes
// within 12 hours.
func (s *Server) endOfDay(id shortline.StoreID) time.Time {
	a := new(attrs)
	if st := s.catalog.current.Load(); st != nil {
		if _, rec, ok := st.find(id); ok {
			a = rec.attrs
		}
	}
	year, month, day := s.now().In(a.waitClock()).Date()
	midnight := time.Date(year, month, day+1, 0, 0, 0, 0, a.waitClock())
	if o := a.schedule.openingAt(midnight); o.state == shortline.Open && o.closesAt.Sub(midnight) < 12*time.Hour &&
		!o.closesAt.IsZero() {
		return o.closesAt
	}
	return midnight
}

// postQueue answers POST /v1/stores/{id}/queue.
func (s *Server) postQueue(c echo.Context) error {
	r := c.Request()
	id, key, err := s.writeStore(c, shortline.ScopeQueueWrite)
	if err != nil {
		return err
	}
	if err := allowQueue(key, id); err != nil {
		return err
	}
	var in QueueBody
	body, err := readJSON(c, maxQueueBody, &in)
	update, badUpdate := in.update(id, s.endOfDay)
	idem, badKey := idempotency(r, key, body)
	if err := joinFaults(err, badUpdate, badKey); err != nil {
		return err
	}
	res, token, err := s.report(r.Context(),
		replication.Write{Items: []replication.Item{{Queue: &update}}, Idempotency: idem})
	if err != nil {
		return err
	}
	if res.Items[0].Status == replication.StatusNotFound {
		return storeNotFound(id)
	}
	markReplay(c, res)
	answer := s.queueAnswer(id, res.Items[0], res.At)
	return s.answer(c, http.StatusOK, token.String(), &answer)
}

func markReplay(c echo.Context, res replication.Result) {
	if res.Replayed {
		c.Response().Header().Set("Idempotent-Replayed", "true")
	}
}

// idempotency reads the Idempotency-Key header. It returns nil if there is none.
func idempotency(r *http.Request, key *shortline.Key, body []byte) (*replication.Idempotency, error) {
	values := r.Header["Idempotency-Key"]
	if len(values) == 0 {
		return nil, nil
	}
	text := values[0]
	if len(values) > 1 || len(text) == 0 || len(text) > 255 || strings.IndexFunc(text, notIDRune) >= 0 {
		return nil, malformed("Idempotency-Key",
			"must be one text of 1 to 255 printable ASCII characters without blanks")
	}
	return &replication.Idempotency{
		Scope: string(key.ID) + " " + r.Method + " " + r.URL.Path, Key: text, BodyHash: bodyHash(body),
		TTL: clientKeyLife}, nil
}

// QueuesAnswer has a result for each update, in order.
type QueuesAnswer struct {
	Results []QueuesResult `json:"results" doc:"One for each update, in order"`
}

// QueuesResult is the queue as it is now, or the problem with this one update.
type QueuesResult struct {
	ID    shortline.StoreID
	Queue *QueueAnswer
	Error *Problem
}

// MarshalJSON writes the members of the queue beside the id, or the error.
func (r QueuesResult) MarshalJSON() ([]byte, error) {
	if r.Queue != nil {
		return json.Marshal(r.Queue)
	}
	return json.Marshal(struct {
		ID    shortline.StoreID `json:"id"`
		Error *Problem          `json:"error"`
	}{r.ID, r.Error})
}

// queuesBody is the JSON of POST /v1/queues.
type queuesBody struct {
	Updates []storeReport `json:"updates" minItems:"1" maxItems:"1000" doc:"The reports, applied in order"`
}

type storeReport struct {
	ID shortline.StoreID `json:"id" doc:"The store's id"`
	QueueBody
}

// postQueues answers POST /v1/queues. A rejected update does not affect the others.
func (s *Server) postQueues(c echo.Context) error {
	r := c.Request()
	key, err := s.allow(r, shortline.ScopeQueueWrite)
	if err != nil {
		return err
	}
	var in queuesBody
	body, err := readJSON(c, maxJSONBody, &in)
	if err != nil {
		return err
	}
	if n := len(in.Updates); n < 1 || n > maxUpdates {
		return invalid("updates", "has %d entries; 1 to %d are allowed", n, maxUpdates)
	}
	idem, err := idempotency(r, key, body)
	if err != nil {
		return err
	}
	results := make([]QueuesResult, len(in.Updates))
	write := replication.Write{Idempotency: idem}
	var of []int // the index of each item's update
	for i, u := range in.Updates {
		results[i].ID = shortline.StoreID(clip(string(u.ID)))
		update, err := u.update(u.ID, s.endOfDay)
		if err == nil {
			err = allowQueue(key, u.ID)
		}
		if err != nil {
			problem := asAPIError(err).problem()
			results[i].Error = &problem
			continue
		}
		write.Items = append(write.Items, replication.Item{Queue: &update})
		of = append(of, i)
	}
	res, token, err := s.report(r.Context(), write)
	if err != nil {
		return err
	}
	for j, item := range res.Items {
		i := of[j]
		id := in.Updates[i].ID
		if item.Status == replication.StatusNotFound {
			problem := asAPIError(storeNotFound(id)).problem()
			results[i] = QueuesResult{ID: id, Error: &problem}
			continue
		}
		answer := s.queueAnswer(id, item, res.At)
		results[i] = QueuesResult{ID: id, Queue: &answer}
	}
	markReplay(c, res)
	text := token.String()
	if len(write.Items) == 0 {
		text = s.appliedToken()
	}
	return s.answer(c, http.StatusOK, text, &QueuesAnswer{Results: results})
}
