package peer

import (
	"context"
	"net/http"
	"strconv"
	"strings"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/propagation"
	"go.opentelemetry.io/otel/trace"

	"github.com/shortline/shortline/internal/span"
)

// HeaderTraces carries the traces of a request's individual writes, by index: "3=00-…-01,17=00-…-01". It is a header
// and not part of the body, so that nodes that do not know it can ignore it. It is not signed, since it affects only
// traces.
const HeaderTraces = "Shortline-Traces"

// maxTraces bounds HeaderTraces. Further writes are not traced at the other node.
const maxTraces = 32

// Outgoing starts the span of a request to another node, as a child of the first recorded span. It puts the trace into
// the request's headers. A nil entry in spans is a span that is not recorded.
func Outgoing(req *http.Request, spans []trace.Span) (*http.Request, trace.Span) {
	ctx, s := span.Join(req.Context(), req.Method+" "+req.URL.Path, trace.SpanKindClient, spans)
	if !s.IsRecording() {
		return req, s
	}
	s.SetAttributes(attribute.String("server.address", req.URL.Host), attribute.Int("shortline.writes", len(spans)))
	req = req.WithContext(ctx)
	span.Propagator.Inject(ctx, propagation.HeaderCarrier(req.Header))
	var traces []string
	first := true
	for i, own := range spans {
		switch {
		case own == nil || len(traces) == maxTraces:
			continue
		case first: // this one is the request's own parent
			own, first = s, false
		}
		carrier := propagation.MapCarrier{}
		span.Propagator.Inject(trace.ContextWithSpan(ctx, own), carrier)
		traces = append(traces, strconv.Itoa(i)+"="+carrier["traceparent"])
	}
	req.Header.Set(HeaderTraces, strings.Join(traces, ","))
	return req, s
}

// Traces parses HeaderTraces into each write's parent span, by index in the request. It skips malformed entries.
func Traces(h http.Header) map[int]trace.SpanContext {
	text := h.Get(HeaderTraces)
	if text == "" {
		return nil
	}
	out := map[int]trace.SpanContext{}
	for n, one := range strings.SplitN(text, ",", maxTraces+1) {
		place, parent, ok := strings.Cut(one, "=")
		i, err := strconv.Atoi(place)
		if !ok || err != nil || n == maxTraces {
			continue
		}
		ctx := span.Propagator.Extract(context.Background(), propagation.MapCarrier{"traceparent": parent})
		if sc := trace.SpanContextFromContext(ctx); sc.IsValid() {
			out[i] = sc
		}
	}
	return out
}
