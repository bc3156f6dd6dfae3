// Package span starts OpenTelemetry spans inside a process. The entry points (HTTP, calls from other nodes) decide
// whether a request is traced, and put that into its context. All other code follows the context.
//
// It promises that if tracing is off or a request is not sampled, it allocates nothing and reads only the context.
// There is no global provider: a span uses its parent's provider. The package knows nothing of Shortline.
package span

import (
	"context"

	"go.opentelemetry.io/otel/codes"
	"go.opentelemetry.io/otel/propagation"
	"go.opentelemetry.io/otel/trace"
	"go.opentelemetry.io/otel/trace/noop"
)

// Scope names the instrumentation in what is exported.
const Scope = "github.com/shortline/shortline"

// Propagator is how traces cross process boundaries: W3C's traceparent and tracestate.
var Propagator = propagation.TraceContext{}

// Of returns the span of ctx if it is recorded, else nil.
func Of(ctx context.Context) trace.Span {
	if s := trace.SpanFromContext(ctx); s.IsRecording() {
		return s
	}
	return nil
}

// Begin starts a child of the span in ctx, if that is recorded. Otherwise the returned span does nothing. Check
// IsRecording before SetAttributes, so that unrecorded attributes cost nothing.
func Begin(ctx context.Context, name string, kind trace.SpanKind) (context.Context, trace.Span) {
	above := Of(ctx)
	if above == nil {
		return ctx, noop.Span{}
	}
	return above.TracerProvider().Tracer(Scope).Start(ctx, name, trace.WithSpanKind(kind))
}

// Join starts one span for work that is shared by many spans. It is a child of the first, and is linked both ways with
// the others. A nil entry is a span that is not recorded. If all are nil, Join returns ctx and a span that does
// nothing.
func Join(ctx context.Context, name string, kind trace.SpanKind, spans []trace.Span) (context.Context, trace.Span) {
	var first trace.Span
	var links []trace.Link
	for _, s := range spans {
		switch {
		case s == nil:
		case first == nil:
			first = s
		case len(links) < maxLinks:
			links = append(links, trace.Link{SpanContext: s.SpanContext()})
		}
	}
	if first == nil {
		return ctx, noop.Span{}
	}
	ctx, joined := first.TracerProvider().Tracer(Scope).Start(trace.ContextWithSpan(ctx, first), name,
		trace.WithSpanKind(kind), trace.WithLinks(links...))
	for _, s := range spans {
		if s != nil && s != first {
			s.AddLink(trace.Link{SpanContext: joined.SpanContext()})
		}
	}
	return ctx, joined
}

// maxLinks is the SDK's default limit on links.
const maxLinks = 128

// End ends a span and records err, which may be nil.
func End(s trace.Span, err error) {
	if err != nil && s.IsRecording() {
		s.SetStatus(codes.Error, err.Error())
	}
	s.End()
}
