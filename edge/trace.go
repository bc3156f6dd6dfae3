package edge

import (
	"net/http"
	"net/netip"

	"github.com/labstack/echo/v4"
	"go.opentelemetry.io/contrib/instrumentation/net/http/otelhttp"
	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/trace"

	"github.com/shortline/shortline/internal/span"
)

// tracedEdge is span.Handler for the public port. It links to an untrusted caller's trace instead of continuing it, so
// outsiders do not decide what is recorded.
func (s *Server) tracedEdge(h http.Handler, provider trace.TracerProvider) http.Handler {
	return span.Handler(h, provider, otelhttp.WithPublicEndpointFn(func(r *http.Request) bool {
		addr, err := netip.ParseAddrPort(r.RemoteAddr)
		return err != nil || !s.steering.trusts(addr.Addr().Unmap())
	}))
}

// describe adds the routing result to the request's span, if that is being recorded.
func (s *Server) describe(c echo.Context, id string) {
	recorded := span.Of(c.Request().Context())
	if recorded == nil {
		return
	}
	route := c.Path()
	if route == "" {
		route = "none"
	}
	recorded.SetName(c.Request().Method + " " + route)
	recorded.SetAttributes(attribute.String("http.route", route), attribute.String("shortline.request_id", id))
}
