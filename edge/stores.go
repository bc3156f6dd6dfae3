package edge

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"reflect"
	"strconv"
	"time"

	"github.com/labstack/echo/v4"

	"github.com/shortline/shortline"
	"github.com/shortline/shortline/almanac"
	"github.com/shortline/shortline/openinghours"
	"github.com/shortline/shortline/replication"
)

// pathParam returns a decoded path parameter. The router leaves it encoded if the client escaped more than necessary.
func pathParam(c echo.Context, name string) string {
	text := c.Param(name)
	if c.Request().URL.RawPath == "" {
		return text
	}
	if decoded, err := url.PathUnescape(text); err == nil {
		return decoded
	}
	return text
}

// pathID is the {id} of the path.
func pathID(c echo.Context) (shortline.StoreID, error) {
	id, err := shortline.ParseStoreID(pathParam(c, "id"))
	if err != nil {
		return "", err
	}
	return id, nil
}

func storeNotFound(id shortline.StoreID) error {
	return fmt.Errorf("store %s: %w", id, shortline.ErrNotFound)
}

// oldMemory is the age at which memory is too stale to say that a store does not exist. The store may have been created
// since.
const oldMemory = 5 * time.Second

// missing returns the error for a store that is not in memory.
func missing(id shortline.StoreID, pos *position) error {
	if time.Since(pos.applied.At) < oldMemory {
		return storeNotFound(id)
	}
	return &apiError{kind: kindNotReady, retryAfter: time.Second,
		detail: fmt.Sprintf("this node does not know the store %s, and has read nothing since %s; "+
			"try again, or ask another node", id, pos.applied.At.UTC().Format(time.RFC3339))}
}

// etag returns the entity tag of a store's response. It changes with the row, the learned service time and the opening.
// learned is 0 if the response does not show it.
func etag(rev uint64, learned uint32, o *opening) string {
	b := append(strconv.AppendUint([]byte{'"'}, rev, 10), '-')
	if learned > 0 {
		b = append(strconv.AppendUint(b, uint64(learned), 10), '-')
	}
	b = append(b, "uco"[o.state])
	for _, t := range []time.Time{o.opensAt, o.closesAt} {
		if !t.IsZero() {
			b = strconv.AppendInt(b, t.Unix(), 10)
		}
	}
	return string(append(b, '"'))
}

// StoreAnswer is one store with its current opening.
type StoreAnswer struct {
	shortline.Store
	Open     *bool      `json:"open" nullable:"true" doc:"Whether it is open now; null if its hours are unknown, or depend on a holiday that is unknown"`
	OpensAt  *time.Time `json:"opens_at" nullable:"true" doc:"Next opening, in the store's time zone; null if open, unknown or over two weeks away"`
	ClosesAt *time.Time `json:"closes_at" nullable:"true" doc:"Next closing, in the store's time zone; null if closed, unknown or over two weeks away"`
}

// answerOf builds the response for a store from the database.
func answerOf(store *shortline.Store, o *opening) *StoreAnswer {
	a := &StoreAnswer{Store: *store}
	if zone, derived := almanac.ZoneOf(store); derived {
		a.Timezone, a.TimezoneDerived = zone, true
	}
	if o.state != shortline.OpenUnknown {
		a.Open = ptr(o.state == shortline.Open)
	}
	if !o.opensAt.IsZero() {
		a.OpensAt = &o.opensAt
	}
	if !o.closesAt.IsZero() {
		a.ClosesAt = &o.closesAt
	}
	return a
}

// openingOf returns the opening of a store from the database. Memory may have another version of the store.
func (s *Server) openingOf(store *shortline.Store, now time.Time) *opening {
	a := attrs{schedule: scheduleOf(store)}
	if st := s.catalog.current.Load(); st != nil {
		if sl, rec, ok := st.find(store.ID); ok {
			a.loc = rec.attrs.loc
			return sl.openingAt(&a, now)
		}
	}
	return a.schedule.openingAt(now)
}

// readStore begins every read of one store. It returns the store from memory and the position of the read.
func (s *Server) readStore(c echo.Context) (*slot, *record, position, error) {
	r := c.Request()
	id, badID := pathID(c)
	level, err := onlyConsistency(r.URL.RawQuery)
	if err := joinFaults(badID, err); err != nil {
		return nil, nil, position{}, err
	}
	if err := s.allowReadOf(r, id); err != nil {
		return nil, nil, position{}, err
	}
	pos, err := s.readAllowed(r, level)
	if err != nil {
		return nil, nil, position{}, err
	}
	sl, rec, ok := pos.state.find(id)
	if !ok {
		return nil, nil, position{}, missing(id, &pos)
	}
	return sl, rec, pos, nil
}

// writeStore begins every write of one store. It returns the store's id and the API key, which must have the scope.
func (s *Server) writeStore(c echo.Context, scope shortline.Scope) (shortline.StoreID, *shortline.Key, error) {
	r := c.Request()
	id, err := pathID(c)
	if err := joinFaults(err, noParameters(r.URL.RawQuery)); err != nil {
		return "", nil, err
	}
	key, err := s.allow(r, scope)
	return id, key, err
}

// getStore answers GET /v1/stores/{id}.
func (s *Server) getStore(c echo.Context) error {
	r := c.Request()
	sl, rec, pos, err := s.readStore(c)
	if err != nil {
		return err
	}
	id, live, learned := rec.id, sl.live(), uint32(0)
	if live.learns(rec.attrs) {
		learned = live.learned
	}
	now := s.now()
	tag := etag(rec.rev, learned, sl.opening(rec.attrs, now))
	s.cover(&pos)
	h := c.Response().Header()
	h.Set("Cache-Control", "no-cache") // cache, but revalidate
	h.Set(headerToken, pos.token)
	if etagMatches(r.Header.Get("If-None-Match"), tag) {
		h.Set("ETag", tag)
		return c.NoContent(http.StatusNotModified)
	}
	ctx, cancel := context.WithTimeout(r.Context(), s.cfg.ReadLimit)
	defer cancel()
	rows, err := s.store.Rows(ctx, []shortline.StoreID{id})
	if err != nil {
		return storeUnavailable(err)
	}
	// Either the store is deleted and the feed lags, or the database has restarted and is still replaying what memory
	// has.
	if len(rows) == 0 {
		if t, err := s.feed.Ahead(ctx); err != nil || t.Less(pos.applied.Shows) {
			return storeUnavailable(err)
		}
		return storeNotFound(id)
	}
	if rows[0].Rev > rec.rev {
		if err := s.coverAhead(ctx, &pos); err != nil {
			return storeUnavailable(err)
		}
	}
	o := s.openingOf(&rows[0].Store, now)
	answer := answerOf(&rows[0].Store, o)
	learned = 0
	if answer.ServiceS == 0 && live.learned > 0 {
		learned = live.learned
		answer.ServiceS, answer.ServiceLearned = live.learnedS(), true
	}
	h.Set("ETag", etag(rows[0].Rev, learned, o))
	return s.answer(c, http.StatusOK, pos.token, answer)
}

func storeUnavailable(err error) error {
	return &apiError{kind: kindStoreUnavailable, detail: "the store's database cannot be read at the moment",
		retryAfter: time.Second, cause: err}
}

// putStore answers PUT /v1/stores/{id}.
func (s *Server) putStore(c echo.Context) error {
	id, _, err := s.writeStore(c, shortline.ScopeStoresWrite)
	if err != nil {
		return err
	}
	body, err := readBody(c, shortline.MaxStoreJSON)
	if err != nil {
		return err
	}
	store, err := parseStore(id, body)
	if err != nil {
		return err
	}
	readZones(&store)
	res, err := s.submitIf(c, replication.Item{Put: &store})
	if err != nil {
		return err
	}
	status := http.StatusOK
	if res.Status == replication.StatusCreated {
		status = http.StatusCreated
		c.Response().Header().Set("Location", s.ownPath(c.Request())+"/v1/stores/"+string(id))
	}
	o := s.openingOf(&store, s.now())
	c.Response().Header().Set("ETag", etag(res.Rev, 0, o))
	return s.answer(c, status, "", answerOf(&store, o))
}

// readHours normalizes a store's hours and time zone for storage, and reports every fault of the store.
func readHours(store *shortline.Store) error {
	if _, err := shortline.LoadTimezone(store.Timezone); err != nil {
		if _, ok := almanac.ZoneNamed(store.Timezone); ok { // "GMT Standard Time"
			store.Timezone, store.TimezoneDerived = almanac.ZoneOf(store)
			store.Normalize()
		}
	}
	if store.Hours == "" {
		return store.Validate()
	}
	hours, unreadable := openinghours.Read(store.Hours)
	store.Hours = hours
	if unreadable == nil {
		return store.Validate()
	}
	store.Hours = ""
	faults := []shortline.FieldError{{Field: "hours", Detail: unreadable.Error()}}
	var more *shortline.InvalidError
	if errors.As(store.Validate(), &more) {
		faults = append(faults, more.Faults...)
	}
	return &shortline.InvalidError{Faults: faults}
}

// storeBody has the members that shortline.DecodeStore takes.
type storeBody struct {
	shortline.Store
	Open     json.RawMessage `json:"open"`
	OpensAt  json.RawMessage `json:"opens_at"`
	ClosesAt json.RawMessage `json:"closes_at"`
}

// parseStore reads the body of a PUT, and names every fault.
func parseStore(id shortline.StoreID, body []byte) (shortline.Store, error) {
	store, err := shortline.DecodeStore(body)
	if err != nil {
		mended, faults := mend(body, reflect.TypeFor[storeBody]())
		if mended == nil {
			return store, malformed("body", "%v", err)
		}
		store, err = shortline.DecodeStore(mended)
		store.Normalize()
		err = joinFaults(faults, err)
	}
	if store.ID = cmp.Or(store.ID, id); store.ID != id {
		err = joinFaults(err, invalid("id", "%q in the body is not %q of the path", clip(string(store.ID)), id))
	}
	err = joinFaults(err, readHours(&store))
	return store, err
}

// submitIf puts or deletes a store under the request's condition, which the transaction checks. It sets the token,
// also on a refusal: a read with it shows the store that was in the way.
func (s *Server) submitIf(c echo.Context, it replication.Item) (res replication.ItemResult, err error) {
	if it.If, err = parseCondition(c.Request().Header); err != nil {
		return res, err
	}
	all, at, err := s.submit(c.Request().Context(), replication.Write{Items: []replication.Item{it}})
	if err != nil {
		return res, err
	}
	c.Response().Header().Set(headerToken, at.String())
	if res = all.Items[0]; res.Status == replication.StatusUnmet {
		err = unmet(it.If)
	}
	return res, err
}

// deleteStore answers DELETE /v1/stores/{id}.
func (s *Server) deleteStore(c echo.Context) error {
	id, _, err := s.writeStore(c, shortline.ScopeStoresWrite)
	if err != nil {
		return err
	}
	res, err := s.submitIf(c, replication.Item{Delete: id})
	if err != nil {
		return err
	}
	if res.Status == replication.StatusNotFound {
		return storeNotFound(id)
	}
	return c.NoContent(http.StatusNoContent)
}
