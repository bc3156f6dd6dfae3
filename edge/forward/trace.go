package forward

import (
	"context"
	"net/http"

	"go.opentelemetry.io/otel/trace"
	"go.opentelemetry.io/otel/trace/noop"

	"github.com/shortline/shortline/internal/peer"
	"github.com/shortline/shortline/internal/span"
)

// traces returns the parent spans, at the sending node, of a request's writes.
func (p *Peer) traces(r *http.Request) map[int]trace.SpanContext {
	if p.cfg.Tracing == nil {
		return nil
	}
	return peer.Traces(r.Header)
}

// traced begins the span of one write that came from another node, in the trace of that write.
func (p *Peer) traced(ctx context.Context, i int, traces map[int]trace.SpanContext) (context.Context, trace.Span) {
	if p.cfg.Tracing == nil {
		return ctx, noop.Span{}
	}
	sender, ok := traces[i]
	if !ok {
		return trace.ContextWithSpan(ctx, noop.Span{}), noop.Span{} // the request's span belongs to another write
	}
	request := trace.SpanFromContext(ctx)
	opts := []trace.SpanStartOption{trace.WithSpanKind(trace.SpanKindConsumer)}
	if sender.TraceID() == request.SpanContext().TraceID() {
		return p.cfg.Tracing.Tracer(span.Scope).Start(ctx, "forwarded write", opts...)
	}
	opts = append(opts, trace.WithLinks(trace.Link{SpanContext: request.SpanContext()}))
	return p.cfg.Tracing.Tracer(span.Scope).Start(trace.ContextWithRemoteSpanContext(ctx, sender),
		"forwarded write", opts...)
}
