package span

import (
	"net/http"

	"go.opentelemetry.io/contrib/instrumentation/net/http/otelhttp"
	metric "go.opentelemetry.io/otel/metric/noop"
	"go.opentelemetry.io/otel/trace"
)

// Handler starts a span for each request, and continues the caller's trace if there is one. If provider is nil, it
// returns h.
func Handler(h http.Handler, provider trace.TracerProvider, more ...otelhttp.Option) http.Handler {
	if provider == nil {
		return h
	}
	return otelhttp.NewHandler(h, "", append(more,
		otelhttp.WithTracerProvider(provider), otelhttp.WithPropagators(Propagator),
		otelhttp.WithMeterProvider(metric.NewMeterProvider()), // our metrics use Prometheus
		otelhttp.WithSpanNameFormatter(func(_ string, r *http.Request) string {
			return r.Method + " " + r.URL.Path
		}))...)
}
