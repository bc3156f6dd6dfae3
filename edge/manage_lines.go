package edge

import (
	"net/http"
	"time"

	"github.com/labstack/echo/v4"

	"github.com/shortline/shortline"
)

// LinesAnswer is the answer to GET /v1/lines. The nth entries of all lists belong to one store.
type LinesAnswer struct {
	Now      time.Time `json:"now" doc:"The node's clock. Count the age of a report from it"`
	AsOf     time.Time `json:"as_of" doc:"The answer holds all that was committed up to then"`
	Complete bool      `json:"complete" doc:"false: there are more than 100,000 stores, and none is listed"`

	IDs        []string `json:"ids" doc:"The nth entries of all lists belong to one store"`
	Open       []*bool  `json:"open" doc:"Whether it is open now; null where nobody can tell"`
	WaitS      []*int   `json:"wait_s" doc:"The expected wait now; null if it is not known, or the store is closed"`
	Basis      []string `json:"basis" doc:"What wait_s rests on: report, report_and_usual or usual; else empty"`
	UsualWaitS []*int   `json:"usual_wait_s" doc:"The usual wait at this hour; null if not known, or closed"`
	ReportedAt []*int64 `json:"reported_at" doc:"The last report, in seconds since 1970; null if there is none"`
}

// getLines answers GET /v1/lines.
func (s *Server) getLines(c echo.Context) error {
	r := c.Request()
	level, err := onlyConsistency(r.URL.RawQuery)
	if err != nil {
		return err
	}
	if _, err := s.allow(r, shortline.ScopeStoresWrite); err != nil {
		return err
	}
	pos, err := s.read(r, level)
	if err != nil {
		return err
	}
	release, err := s.takeLongSearch(r.Context())
	if err != nil {
		return err
	}
	a := pos.state.lines(s.now())
	release()
	a.AsOf = pos.applied.At.UTC()
	s.cover(&pos)
	return s.answer(c, http.StatusOK, pos.token, a)
}

func (s *state) lines(now time.Time) *LinesAnswer {
	a := &LinesAnswer{Now: now.UTC(), Complete: s.stores.Load() <= maxManaged, IDs: []string{}, Open: []*bool{},
		WaitS: []*int{}, Basis: []string{}, UsualWaitS: []*int{}, ReportedAt: []*int64{}}
	if !a.Complete {
		return a
	}
	for _, p := range *s.pages.Load() {
		for i := range p {
			if rec := p[i].record.Load(); rec != nil && rec.attrs != nil {
				a.add(&p[i], rec)
			}
		}
	}
	return a
}

func (a *LinesAnswer) add(sl *slot, rec *record) {
	q, o := sl.live(), sl.opening(rec.attrs, a.Now)
	l := sl.line(rec.attrs, q, o, a.Now)
	a.IDs = append(a.IDs, string(rec.id))
	a.Open = append(a.Open, ptrIf(o.state != shortline.OpenUnknown, o.state == shortline.Open))
	a.WaitS = append(a.WaitS, ptrIf(l.known(), l.waitS))
	a.Basis = append(a.Basis, basisText[l.Basis])
	a.UsualWaitS = append(a.UsualWaitS, ptrIf(l.Seen, seconds(l.Usual*l.serviceS)))
	a.ReportedAt = append(a.ReportedAt, ptrIf(q.known(), q.updatedAt().Unix()))
}

// ptrIf returns a pointer to v if it is known, else nil.
func ptrIf[T any](known bool, v T) *T {
	if !known {
		return nil
	}
	return ptr(v)
}
