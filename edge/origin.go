package edge

import (
	"net/http"
	"slices"

	"github.com/labstack/echo/v4"
	"github.com/labstack/echo/v4/middleware"
)

var (
	originHeader = []string{"Origin"}

	cors = middleware.CORSWithConfig(middleware.CORSConfig{
		AllowOrigins: []string{"*"},
		AllowMethods: []string{http.MethodGet, http.MethodHead, http.MethodPut, http.MethodPost, http.MethodDelete},
		// Use a list, not "*". A page must not set the headers that a node trusts from its proxies.
		AllowHeaders: []string{"Authorization", "Content-Type", "Content-Encoding", "Idempotency-Key", "Last-Event-ID",
			"If-Match", "If-None-Match", "If-Modified-Since", "If-Range", "Range", "Cache-Control", "Pragma",
			"Accept", "User-Agent", "X-Requested-With", headerToken, headerRequestID, "X-Correlation-Id",
			// Tracing libraries add these to every request of a page.
			"traceparent", "tracestate", "baggage", "sentry-trace", "newrelic", "uber-trace-id", "X-Amzn-Trace-Id",
			"b3", "X-B3-TraceId", "X-B3-SpanId", "X-B3-ParentSpanId", "X-B3-Sampled", "X-B3-Flags",
			"X-Datadog-Trace-Id", "X-Datadog-Parent-Id", "X-Datadog-Origin", "X-Datadog-Sampling-Priority",
			"X-Cloud-Trace-Context", "Request-Id", "Request-Context"},
		ExposeHeaders: []string{headerToken, headerRegion, headerRequestID, "ETag", "Location", "Retry-After",
			"WWW-Authenticate", headerRateLimit, headerRatePolicy, "Idempotent-Replayed", headerNearest,
			headerNearestURL, headerRelayed},
		MaxAge: 3600,
	})
)

// crossOrigin lets pages of any origin use the API. A request without an Origin, as programs send, gets only the one
// header that caches need.
func crossOrigin(next echo.HandlerFunc) echo.HandlerFunc {
	return func(c echo.Context) error {
		if r := c.Request(); len(r.Header["Origin"]) > 0 || r.Method == http.MethodOptions {
			return cors(next)(c)
		}
		if h := c.Response().Header(); len(h["Vary"]) == 0 {
			h["Vary"] = originHeader
		} else {
			h.Add("Vary", "Origin")
		}
		return next(c)
	}
}

// sameForAllOrigins lets caches keep one copy of a file. A page asks for its scripts with an Origin, and its service
// worker without. With Vary: Origin a first visit would download them twice.
func sameForAllOrigins(h http.Header) {
	if i := slices.Index(h["Vary"], "Origin"); i >= 0 {
		h["Vary"] = slices.Concat(h["Vary"][:i], h["Vary"][i+1:])
		h.Set("Access-Control-Allow-Origin", "*")
	}
}
