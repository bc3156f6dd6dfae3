package node

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"strings"
	"sync/atomic"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"go.opentelemetry.io/otel/trace"
)

// Log says what a process logs, and how.
type Log struct{ Level, Format string }

// Validate reports a fault of the settings.
func (l Log) Validate() error {
	_, _, err := l.open(io.Discard)
	return err
}

// Open creates a process's logger and its metrics registry, with the metrics that every process has. Each JSON line
// names the process under the key "self", so that merged logs of many nodes can be told apart.
func (l Log) Open(w io.Writer, version, region, node string) (*slog.Logger, *prometheus.Registry, error) {
	log, counts, err := l.open(w)
	if err != nil {
		return nil, nil, err
	}
	if l.Format == "json" {
		log = log.With(slog.Group("self", "region", region, "node", node))
	}
	registry := prometheus.NewRegistry()
	info := func(name, help string, labels prometheus.Labels) prometheus.Collector {
		opts := prometheus.GaugeOpts{Name: name, Help: help, ConstLabels: labels}
		return prometheus.NewGaugeFunc(opts, func() float64 { return 1 })
	}
	registry.MustRegister(
		collectors.NewGoCollector(), collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}),
		info("shortline_build_info", "1; the version is a label.", prometheus.Labels{"version": version}),
		info("shortline_node_info", "1; the labels say which region and which process this is.",
			prometheus.Labels{"region": region, "node": node}))
	counts.register(registry)
	return log, registry, nil
}

func (l Log) open(w io.Writer) (*slog.Logger, *logCounts, error) {
	var level slog.Level
	if err := level.UnmarshalText([]byte(l.Level)); err != nil {
		return nil, nil, fmt.Errorf("--log-level %q is not debug, info, warn or error", l.Level)
	}
	options, counts := slog.HandlerOptions{Level: level}, new(logCounts)
	switch l.Format {
	case "text":
		return slog.New(&logHandler{slog.NewTextHandler(w, &options), counts}), counts, nil
	case "json":
		options.ReplaceAttr = func(_ []string, a slog.Attr) slog.Attr {
			if a.Value.Kind() == slog.KindDuration { // format it as the text log does, not as bare nanoseconds
				a.Value = slog.StringValue(a.Value.Duration().String())
			}
			return a
		}
		return slog.New(&logHandler{slog.NewJSONHandler(w, &options), counts}), counts, nil
	}
	return nil, nil, fmt.Errorf("--log-format %q is not text or json", l.Format)
}

// logHandler counts log lines and adds their trace ids.
type logHandler struct {
	slog.Handler
	counts *logCounts
}

// Handle is part of slog.Handler.
func (h *logHandler) Handle(ctx context.Context, r slog.Record) error {
	h.counts.of(r.Level).Add(1)
	if s := trace.SpanContextFromContext(ctx); s.IsSampled() {
		r.AddAttrs(slog.String("trace_id", s.TraceID().String()), slog.String("span_id", s.SpanID().String()))
	}
	return h.Handler.Handle(ctx, r)
}

// WithAttrs is part of slog.Handler.
func (h *logHandler) WithAttrs(attrs []slog.Attr) slog.Handler {
	return &logHandler{h.Handler.WithAttrs(attrs), h.counts}
}

// WithGroup is part of slog.Handler.
func (h *logHandler) WithGroup(name string) slog.Handler {
	return &logHandler{h.Handler.WithGroup(name), h.counts}
}

var loggedLevels = []slog.Level{slog.LevelDebug, slog.LevelInfo, slog.LevelWarn, slog.LevelError}

// logCounts are how many lines were logged, by level.
type logCounts [4]atomic.Uint64

func (c *logCounts) of(l slog.Level) *atomic.Uint64 {
	for i := len(loggedLevels) - 1; i > 0; i-- {
		if l >= loggedLevels[i] {
			return &c[i]
		}
	}
	return &c[0]
}

// register puts the counts into the registry.
func (c *logCounts) register(r prometheus.Registerer) {
	for _, l := range loggedLevels {
		n := c.of(l)
		r.MustRegister(prometheus.NewCounterFunc(prometheus.CounterOpts{
			Name: "shortline_log_lines_total", Help: "Lines logged, by level.",
			ConstLabels: prometheus.Labels{"level": strings.ToLower(l.String())},
		}, func() float64 { return float64(n.Load()) }))
	}
}
