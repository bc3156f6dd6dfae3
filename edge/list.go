package edge

import (
	"cmp"
	"context"
	"encoding/json"
	"math"
	"net/http"
	"slices"
	"time"

	"github.com/labstack/echo/v4"

	"github.com/shortline/shortline"
	"github.com/shortline/shortline/almanac"
	"github.com/shortline/shortline/replication"
)

const (
	defaultListed = 100
	maxListed     = 1000
	// maxListBytes ends a page after this many bytes of stores, whatever its limit.
	maxListBytes = 4 << 20
	// listOverlap is how far next_changed_since lies before the list's time. It is longer than a write takes, and
	// longer than clock skew.
	listOverlap = time.Minute
)

// Lister reads stores in id order. Every replication.Source implements it.
type Lister interface {
	// Snapshot is the same as in replication.Source.
	Snapshot(ctx context.Context, after shortline.StoreID, limit int) ([]replication.Row, error)
}

// ListAnswer is the answer to GET /v1/stores.
type ListAnswer struct {
	Stores  []shortline.Store   `json:"stores" doc:"Sorted by id, in a form that can be imported again"`
	Deleted []shortline.StoreID `json:"deleted,omitempty" doc:"Only with changed_since: stores that are gone"`
	Region  string              `json:"region" doc:"The region that answered"`
	AsOf    time.Time           `json:"as_of" doc:"The answer holds all that was committed up to then"`
	// NextCursor leads to the next page.
	NextCursor *string `json:"next_cursor" nullable:"true" doc:"The cursor of the next page; null on the last"`
	// NextChangedSince is a little earlier than AsOf.
	NextChangedSince time.Time `json:"next_changed_since" doc:"To get later changes, send the first page's value as changed_since. Some stores may repeat"`
}

// pick returns the first matching stores after q.after, in id order. It returns one beyond the limit if there are more.
// It scans every store in memory but keeps only a few.
func (s *state) pick(q *listQuery) []*record {
	var picked []*record
	byID := func(a, b *record) int { return cmp.Compare(a.id, b.id) }
	last := shortline.StoreID("") // later ids are not needed; "" if unknown
	keep := func() {
		slices.SortFunc(picked, byID)
		if len(picked) > q.limit {
			picked = picked[:q.limit+1]
			last = picked[q.limit].id
		}
	}
	for _, p := range *s.pages.Load() {
		for i := range p {
			rec := p[i].record.Load()
			if rec == nil || !q.passes(rec, s.watched) || rec.id <= q.after || last != "" && rec.id >= last {
				continue
			}
			if picked = append(picked, rec); len(picked) > 2*maxListed {
				keep()
			}
		}
	}
	keep()
	return picked
}

// listText is a list of stores, written as JSON.
type listText []byte

func (t listText) appendTo(b []byte) []byte { return append(b, t...) }

// listPage is a part of a list.
type listPage struct {
	rows    []replication.Row
	deleted []shortline.StoreID
	last    shortline.StoreID // the next page begins after this id; "" on the last page
}

// listAll reads a page of all stores from the database.
func (s *Server) listAll(ctx context.Context, q *listQuery) (listPage, error) {
	var p listPage
	for after := q.after; ; {
		want := q.limit + 1 - len(p.rows)
		rows, err := s.lister.Snapshot(ctx, after, want)
		if err != nil {
			return p, err
		}
		for i := range rows {
			if after = rows[i].Store.ID; !rows[i].Deleted {
				p.rows = append(p.rows, rows[i])
			}
		}
		if len(p.rows) > q.limit {
			p.rows = p.rows[:q.limit]
			p.last = p.rows[q.limit-1].Store.ID
			return p, nil
		}
		if len(rows) < want {
			return p, nil
		}
	}
}

// listSome filters the stores in memory, then reads one page of them from the database.
func (s *Server) listSome(ctx context.Context, st *state, q *listQuery) (listPage, error) {
	release, err := s.takeLongSearch(ctx)
	if err != nil {
		return listPage{}, err
	}
	picked := st.pick(q)
	release()
	var p listPage
	if len(picked) > q.limit {
		picked = picked[:q.limit]
		p.last = picked[q.limit-1].id
	}
	ids := make([]shortline.StoreID, 0, len(picked))
	for _, rec := range picked {
		if rec.attrs == nil {
			p.deleted = append(p.deleted, rec.id)
		} else {
			ids = append(ids, rec.id)
		}
	}
	if p.rows, err = s.store.Rows(ctx, ids); err != nil {
		return p, err
	}
	slices.SortFunc(p.rows, func(a, b replication.Row) int { return cmp.Compare(a.Store.ID, b.Store.ID) })
	return p, nil
}

// listStores answers GET /v1/stores.
func (s *Server) listStores(c echo.Context) error {
	r := c.Request()
	q, err := parseList(r.URL.RawQuery)
	if err != nil {
		return err
	}
	pos, err := s.read(r, q.level)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(r.Context(), s.cfg.ReadLimit)
	defer cancel()
	var page listPage
	if q.filtered() || s.lister == nil {
		page, err = s.listSome(ctx, pos.state, &q)
	} else {
		page, err = s.listAll(ctx, &q)
	}
	if err == nil {
		s.cover(&pos)
		err = s.coverRows(ctx, &pos, page.rows)
	}
	if err != nil {
		return storeUnavailable(err)
	}
	body, err := s.writeList(&q, &page, &pos)
	if err != nil {
		return err
	}
	return s.answer(c, http.StatusOK, pos.token, body)
}

// coverRows raises the token to cover rows that are newer than memory.
func (s *Server) coverRows(ctx context.Context, pos *position, rows []replication.Row) error {
	for i := range rows {
		if _, rec, ok := pos.state.find(rows[i].Store.ID); !ok || rec.rev < rows[i].Rev {
			return s.coverAhead(ctx, pos)
		}
	}
	return nil
}

// writeList encodes the page. It ends the page early at maxListBytes.
func (s *Server) writeList(q *listQuery, page *listPage, pos *position) (listText, error) {
	b := append(make([]byte, 0, 512*(1+len(page.rows))), `{"stores":[`...)
	for i := range page.rows {
		store := &page.rows[i].Store
		listed(&page.rows[i])
		text, err := json.Marshal(store)
		if err != nil {
			return nil, err
		}
		if i > 0 {
			b = append(b, ',')
		}
		if b = append(b, text...); len(b) > maxListBytes && i+1 < len(page.rows) {
			page.last = store.ID
			page.deleted = slices.DeleteFunc(page.deleted, func(id shortline.StoreID) bool { return id > store.ID })
			break
		}
	}
	b = append(b, ']')
	if len(page.deleted) > 0 {
		b = appendJSON(append(b, `,"deleted":`...), page.deleted)
	}
	next := (*string)(nil)
	if page.last != "" {
		next = ptr(q.cursor(page.last))
	}
	at := pos.applied.At.UTC()
	tail, err := json.Marshal(struct {
		Region           string    `json:"region"`
		AsOf             time.Time `json:"as_of"`
		NextCursor       *string   `json:"next_cursor"`
		NextChangedSince time.Time `json:"next_changed_since"`
	}{s.cfg.Region, at, next, at.Add(-listOverlap).Truncate(time.Second)})
	if err != nil {
		return nil, err
	}
	return append(append(b, ','), tail[1:]...), nil
}

// listed adds learned and derived values to a row's store, and marks them as such. A given time zone stays, even if no
// clock follows it, so that the store can be imported again unchanged.
func listed(row *replication.Row) {
	st := &row.Store
	if st.ServiceS == 0 && row.Queue != nil && row.Queue.LearnedS > 0 {
		st.ServiceS, st.ServiceLearned = math.Round(row.Queue.LearnedS*100)/100, true
	}
	if st.Timezone == "" {
		st.Timezone, st.TimezoneDerived = almanac.ZoneOf(st)
	}
}
