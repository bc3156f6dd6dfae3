package node

import (
	"context"
	"fmt"
	"net/url"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"go.opentelemetry.io/otel"
	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/exporters/otlp/otlptrace/otlptracehttp"
	"go.opentelemetry.io/otel/sdk/resource"
	sdk "go.opentelemetry.io/otel/sdk/trace"
)

// validateTracing checks where traces go. Headers, timeouts and certificates for the collector come from
// OpenTelemetry's variables (OTEL_EXPORTER_OTLP_HEADERS, …), and so do limits of spans.
func (c *Config) validateTracing(f *faults) {
	u, err := url.Parse(c.OTLPEndpoint)
	f.when(c.OTLPEndpoint != "" && (err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Host == ""),
		"--otlp-endpoint %q is not a URL such as http://127.0.0.1:4318", c.OTLPEndpoint)
	f.when(!(c.OTLPSample >= 0 && c.OTLPSample <= 1), "--otlp-sample %v is not between 0 and 1", c.OTLPSample)
}

// openTracing starts the exporter, and returns a function that flushes the last spans. Spans wait in a bounded queue
// and are dropped when it is full, so requests never wait.
func (n *Node) openTracing(ctx context.Context) (stop func(), err error) {
	c := n.cfg
	if c.OTLPEndpoint == "" {
		return func() {}, nil
	}
	target, err := url.Parse(c.OTLPEndpoint)
	if err != nil {
		return nil, fmt.Errorf("--otlp-endpoint: %w", err)
	}
	if strings.Trim(target.Path, "/") == "" {
		target.Path = "/v1/traces"
	}
	exporter, err := otlptracehttp.New(ctx, otlptracehttp.WithEndpointURL(target.String()))
	if err != nil {
		return nil, fmt.Errorf("--otlp-endpoint: %w", err)
	}
	otel.SetErrorHandler(otel.ErrorHandlerFunc(func(err error) { // otherwise the SDK prints to stderr
		n.log.Warn("traces were not exported", "err", err)
	}))
	self := resource.NewSchemaless(
		attribute.String("service.name", "shortline"), attribute.String("service.version", c.Edge.Version),
		attribute.String("service.instance.id", c.name()), attribute.String("cloud.region", c.Edge.Region))
	sampler := sdk.ParentBased(sdk.TraceIDRatioBased(c.OTLPSample))
	provider := sdk.NewTracerProvider(sdk.WithResource(self), sdk.WithSampler(sampler),
		sdk.WithBatcher(newCountedExporter(exporter, n.registry)))
	n.log.Info("traces are exported", "to", target.Redacted(), "share", c.OTLPSample)
	n.tracing = provider
	return func() {
		ctx, cancel := context.WithTimeout(context.Background(), 3*time.Second)
		defer cancel()
		_ = provider.Shutdown(ctx) // the exporter's failures are counted and logged
	}, nil
}

// countedExporter counts sent and failed spans.
type countedExporter struct {
	sdk.SpanExporter
	sent, failed prometheus.Counter
}

func newCountedExporter(e sdk.SpanExporter, r prometheus.Registerer) *countedExporter {
	spans := prometheus.NewCounterVec(prometheus.CounterOpts{Name: "shortline_trace_spans_total",
		Help: "Spans handed to the collector of --otlp-endpoint, by what became of them."}, []string{"result"})
	r.MustRegister(spans)
	return &countedExporter{e, spans.WithLabelValues("sent"), spans.WithLabelValues("failed")}
}

// ExportSpans is part of sdk.SpanExporter.
func (e *countedExporter) ExportSpans(ctx context.Context, spans []sdk.ReadOnlySpan) error {
	err := e.SpanExporter.ExportSpans(ctx, spans)
	if err != nil {
		e.failed.Add(float64(len(spans)))
	} else {
		e.sent.Add(float64(len(spans)))
	}
	return err
}
