package edge

import (
	"fmt"
	"strconv"
	"time"

	"github.com/labstack/echo/v4"
)

// Headers of draft-ietf-httpapi-ratelimit-headers-10.
const (
	headerRateLimit  = "RateLimit"
	headerRatePolicy = "RateLimit-Policy"
)

// limitRate is the middleware that answers 429 to clients over their rate limit. It does not count loopback clients.
// Otherwise a trial node, or one behind an undeclared proxy, would treat all clients as one.
func (s *Server) limitRate(next echo.HandlerFunc) echo.HandlerFunc {
	if s.limiter.byAddress == nil && s.limiter.byKey == nil {
		return next
	}
	return func(c echo.Context) error {
		r := c.Request()
		addr, _ := s.steering.client(r)
		if addr.IsLoopback() || r.URL.Path == "/healthz" || s.relayedByNode(r, addr) {
			return next(c)
		}
		key := ""
		if len(r.Header["Authorization"]) > 0 {
			if k, err := s.bearer(r); err == nil && k != nil { // an invalid key counts against its address
				key = string(k.ID)
			}
		}
		limit, left, wait := s.limiter.ask(addr, key)
		if limit == nil || wait == 0 && left > limit.burst/4 {
			return next(c)
		}
		reset := (limit.burst - left) * limit.every
		if wait > 0 {
			reset = wait
		}
		h := c.Response().Header()
		// Assign directly to keep the draft's spelling. Set would canonicalize the names.
		h[headerRatePolicy] = []string{
			fmt.Sprintf("%q;q=%d;w=%d", limit.name, limit.burst, max(limit.burst*limit.every/int64(time.Second), 1)),
		}
		h[headerRateLimit] = []string{
			fmt.Sprintf("%q;r=%d;t=%d", limit.name, left, (reset+int64(time.Second)-1)/int64(time.Second)),
		}
		if wait == 0 {
			return next(c)
		}
		return &apiError{kind: kindRateLimited, retryAfter: time.Duration(wait),
			detail: "this " + limit.name + " sends more than " +
				strconv.FormatFloat(1e9/float64(limit.every), 'g', 3, 64) +
				" requests a second; wait as long as Retry-After says"}
	}
}
