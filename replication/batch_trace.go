package replication

import (
	"context"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/trace"

	"github.com/shortline/shortline/internal/span"
)

// beginCommit starts a transaction's span as a child of its first traced write, with links to the others. If no write
// is traced, the span does nothing.
func beginCommit(ctx context.Context, batch []*pending, items int) (context.Context, trace.Span) {
	var spans []trace.Span
	for _, p := range batch {
		if p.span != nil {
			spans = append(spans, p.span)
		}
	}
	ctx, s := span.Join(ctx, "commit", trace.SpanKindClient, spans)
	if s.IsRecording() {
		s.SetAttributes(attribute.Int("shortline.writes", len(batch)), attribute.Int("shortline.items", items))
	}
	return ctx, s
}

func endCommit(s trace.Span, t Token, err error) {
	if s.IsRecording() {
		s.SetAttributes(attribute.Int64("shortline.epoch", int64(t.Epoch)),
			attribute.Int64("shortline.xid", int64(t.XID)))
	}
	span.End(s, err)
}
