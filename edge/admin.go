package edge

import (
	"context"
	"net/http"
	"net/http/pprof"
	"time"

	"github.com/labstack/echo/v4"
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"github.com/shortline/shortline"
	"github.com/shortline/shortline/regions"
)

// Health is the answer to GET /healthz and the probes of the admin port: a status, and what each check found.
type Health struct {
	Status string            `json:"status" doc:"ok, or what is wrong"`
	Checks map[string]string `json:"checks,omitempty" doc:"The result of each check, by name: ok, or why it failed"`
	Notes  map[string]string `json:"notes,omitempty" doc:"Information that does not affect readiness"`
}

// healthz answers GET /healthz, for load balancers. It returns 200 while this node serves reads, even if only from
// memory. It returns 503 while the node starts or stops.
func (s *Server) healthz(c echo.Context) error {
	if health, reason := s.Health(); health != regions.Healthy {
		return &apiError{kind: kindNotReady, detail: "not ready for requests: " + reason, retryAfter: time.Second}
	}
	return s.answer(c, http.StatusOK, "", Health{Status: "ok"})
}

// checks runs the readiness checks.
func (s *Server) checks(ctx context.Context) (map[string]string, bool) {
	checks := map[string]string{"snapshot": "ok", "feed": "ok", "store": "ok", "stopping": "ok"}
	if _, err := s.state(); err != nil {
		checks["snapshot"] = "the first snapshot is still loading"
	}
	if reason := s.feed.Failure(); reason != "" {
		checks["feed"] = reason
	}
	ctx, cancel := context.WithTimeout(ctx, s.cfg.ReadLimit)
	defer cancel()
	if _, err := s.store.Rows(ctx, []shortline.StoreID{"readiness-probe"}); err != nil {
		checks["store"] = err.Error()
	}
	for name, check := range s.more {
		checks[name] = "ok"
		if err := check(); err != nil {
			checks[name] = err.Error()
		}
	}
	select {
	case <-s.stopping:
		checks["stopping"] = "this node is shutting down"
	default:
	}
	for _, result := range checks {
		if result != "ok" {
			return checks, false
		}
	}
	return checks, true
}

// adminPort registers the admin port's routes on e.
func (s *Server) adminPort(e *echo.Echo, gatherer prometheus.Gatherer) {
	e.GET("/livez", func(c echo.Context) error { return s.answer(c, http.StatusOK, "", Health{Status: "ok"}) })
	e.GET("/readyz", func(c echo.Context) error {
		checks, ready := s.checks(c.Request().Context())
		notes := map[string]string{}
		for name, note := range s.notes {
			notes[name] = note()
		}
		if !ready {
			return s.answer(c, http.StatusServiceUnavailable, "",
				Health{Status: "not ready", Checks: checks, Notes: notes})
		}
		return s.answer(c, http.StatusOK, "", Health{Status: "ok", Checks: checks, Notes: notes})
	})
	e.GET("/metrics", echo.WrapHandler(promhttp.HandlerFor(gatherer, promhttp.HandlerOpts{})))
	e.GET("/debug/pprof/*", echo.WrapHandler(http.HandlerFunc(pprof.Index)))
	e.GET("/debug/pprof/cmdline", echo.WrapHandler(http.HandlerFunc(pprof.Cmdline)))
	e.GET("/debug/pprof/profile", echo.WrapHandler(http.HandlerFunc(pprof.Profile)))
	e.GET("/debug/pprof/symbol", echo.WrapHandler(http.HandlerFunc(pprof.Symbol)))
	e.GET("/debug/pprof/trace", echo.WrapHandler(http.HandlerFunc(pprof.Trace)))
	// adminGuard has already checked access.
	s.register(e, s.adminRoutes(func(next echo.HandlerFunc) echo.HandlerFunc { return next }))
}
