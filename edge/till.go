package edge

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"time"

	"github.com/danielgtaylor/huma/v2"
	"github.com/labstack/echo/v4"

	"github.com/shortline/shortline"
	"github.com/shortline/shortline/replication"
)

// TillState is what a till shows.
type TillState struct {
	QueueState
	Name    string    `json:"name" doc:"The store's name; its id while the name cannot be read"`
	Closed  bool      `json:"closed" doc:"The store is closed, by its hours or by closed_until"`
	Now     time.Time `json:"now" doc:"The node's clock, by which a till dates its taps"`
	Skipped int       `json:"skipped" doc:"How many of the taps sent were not applied"`
}

// tapsBody is the JSON of POST /v1/stores/{id}/till.
type tapsBody struct {
	Taps    []QueueBody `json:"taps" minItems:"1" maxItems:"1000" doc:"Oldest first, each with observed_at"`
	Offline bool        `json:"offline,omitempty" doc:"The till could not see other reports when these taps were made"`
}

// tillRoutes are the calls of the till page.
func (s *Server) tillRoutes() []route {
	return []route{
		{http.MethodGet, "/v1/stores/:id/till", s.getTill, operation{
			id: "getTill", tag: "Queues", summary: "What a till shows", scope: shortline.ScopeQueueWrite,
			description: "The store's name and queue, and the time. It also checks that the key may report this queue.",
			answer:      TillState{}, token: true,
			problems: []problemKind{
				kindMalformed, kindInvalid, kindNotFound, kindTokenLost, kindNotReady, kindBehind}}},
		{http.MethodPost, "/v1/stores/:id/till", s.postTaps, operation{
			id: "postTaps", tag: "Queues", summary: "Send a till's taps", scope: shortline.ScopeQueueWrite,
			description: "Applies taps in order, in one transaction. The Idempotency-Key belongs to the store, so a " +
				"retry may use another API key. A tap that was made offline, or over a minute ago, is skipped if the " +
				"queue has a newer report. A closing that has already ended is skipped too.",
			params: []*huma.Param{idempotencyParam()}, body: jsonBody(tapsBody{}),
			answer: TillState{}, token: true, headers: map[string]string{"Idempotent-Replayed": aboutReplay},
			problems: writeProblems(kindNotFound, kindTooLarge, kindMedia, kindIdempotency, kindBehind)}},
	}
}

// allowTill returns the store of the path and the request's key, if the key may report that store's queue.
func (s *Server) allowTill(c echo.Context) (shortline.StoreID, *shortline.Key, error) {
	id, key, err := s.writeStore(c, shortline.ScopeQueueWrite)
	if err != nil {
		return "", nil, err
	}
	return id, key, allowQueue(key, id)
}

// getTill answers GET /v1/stores/{id}/till.
func (s *Server) getTill(c echo.Context) error {
	id, _, err := s.allowTill(c)
	if err != nil {
		return err
	}
	token, have, err := sentToken(c.Request())
	if err != nil {
		return err
	}
	if err := s.satisfy(c.Request().Context(), token, have); err != nil {
		return err
	}
	return s.answerTill(c, id, 0)
}

// postTaps answers POST /v1/stores/{id}/till.
func (s *Server) postTaps(c echo.Context) error {
	ctx := c.Request().Context()
	id, key, err := s.allowTill(c)
	if err != nil {
		return err
	}
	var in tapsBody
	body, err := readJSON(c, maxJSONBody, &in)
	if err != nil {
		return err
	}
	var write replication.Write
	if write.Idempotency, err = idempotency(c.Request(), key, body); err != nil {
		return err
	}
	if write.Idempotency != nil {
		write.Idempotency.Scope = "till " + string(id) // the retry may come with a renewed key
	}
	if write.Items, err = s.tapItems(ctx, id, &in); err != nil {
		return err
	}
	res, token, err := s.commit(ctx, write)
	if err != nil {
		return err
	}
	// The till replaces its own sum with the answer, so the answer must include these taps.
	if err := s.satisfy(ctx, token, true); err != nil {
		return err
	}
	skipped := 0
	for _, item := range res.Items {
		if item.Queue == nil || !item.Queue.Applied {
			skipped++
		}
	}
	markReplay(c, res)
	return s.answerTill(c, id, skipped)
}

// tapItems validates the taps and returns one item for each.
func (s *Server) tapItems(ctx context.Context, id shortline.StoreID, in *tapsBody) ([]replication.Item, error) {
	if n := len(in.Taps); n < 1 || n > maxUpdates {
		return nil, invalid("taps", "has %d entries; 1 to %d are allowed", n, maxUpdates)
	}
	now, taps := s.now(), make([]tap, len(in.Taps))
	var faults []error
	for i, body := range in.Taps {
		t, err := readTap(id, body, s.endOfDay)
		if err != nil {
			faults = append(faults, invalid(fmt.Sprintf("taps[%d]", i), "%v", err))
		}
		t.late = in.Offline || now.Sub(t.at) > tapLateAfter
		taps[i] = t
	}
	if err := joinFaults(faults...); err != nil {
		return nil, err
	}
	if slices.ContainsFunc(taps, func(t tap) bool { return t.late }) { // memory may lack the newer report
		err := s.wait(ctx, func(ctx context.Context) error { return s.feed.Latest(ctx, s.cfg.SessionWait) })
		if err != nil {
			return nil, err
		}
	}
	sh, err := s.findShop(ctx, id)
	if err != nil {
		return nil, err
	}
	reported := sh.slot.live().updatedAt() // a withdrawal counts too
	items := make([]replication.Item, len(taps))
	for i, t := range taps {
		if t.outdated(reported, now.In(sh.record.attrs.waitClock())) {
			t.update = skippedUpdate(id)
		}
		items[i].Queue = &t.update
	}
	return items, nil
}

func (s *Server) answerTill(c echo.Context, id shortline.StoreID, skipped int) error {
	sh, err := s.findShop(c.Request().Context(), id)
	if err != nil {
		return err
	}
	now, a := s.now(), sh.record.attrs
	state := TillState{
		QueueState: queueState(id, sh.slot, a, sh.slot.live(), now),
		Name:       sh.name,
		Closed:     sh.slot.opening(a, now).state == shortline.Closed,
		Now:        now.UTC().Truncate(time.Millisecond),
		Skipped:    skipped,
	}
	s.cover(&sh.pos)
	return s.answer(c, http.StatusOK, sh.pos.token, state)
}
