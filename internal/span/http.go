package span

import (
	"net/http"

	"go.opentelemetry.io/contrib/instrumentation/net/http/otelhttp"
	metric "go.opentelemetry.io/otel/metric/noop"
	"go.opentelemetry.io/otel/trace"
)

// Handler lets requests begin spans, or go on with those of the caller. nil: h as it is.
func Handler(h http.Handler, provider trace.TracerProvider, more ...otelhttp.Option) http.Handler {
	if provider == nil {
		return h
	}
	return otelhttp.NewHandler(h,
		"", append(more, otelhttp.WithTracerProvider(provider), otelhttp.WithPropagators(Propagator),
			otelhttp.WithMeterProvider(metric.NewMeterProvider()), // Prometheus has ours
			otelhttp.WithSpanNameFormatter(func(_ string, r *http.Request) string {
				return r.Method + " " + r.URL.Path
			}))...)
}
