package gossip

import (
	"log/slog"
	"strings"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/shortline/shortline/internal/gauge"
)

// metrics report the view by region, and count refused input.
type metrics struct {
	refused *prometheus.CounterVec

	mu     sync.Mutex
	last   map[string]time.Time // guarded by mu; when each warning was last logged
	hushed map[string]int       // guarded by mu
}

func newMetrics(r prometheus.Registerer, g *Gossip) *metrics {
	m := &metrics{last: map[string]time.Time{}, hushed: map[string]int{},
		refused: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "shortline_gossip_refused_total", Help: "What came by gossip and was not believed, by reason."},
			[]string{"reason"})}
	for _, reason := range []string{"deployment", "key", "malformed", "name", "too-many", "coordinate"} {
		m.refused.WithLabelValues(reason)
	}
	if r != nil {
		r.MustRegister(m.refused, gauge.New(g.tellView, descNodes, descRTT, descLoad, descSpill, descSkew, descView))
	}
	return m
}

// warnEvery is the minimum interval between repeats of a warning. Other nodes control how often its cause occurs.
const warnEvery = 10 * time.Second

func (m *metrics) warn(log *slog.Logger, text string, args ...any) {
	m.mu.Lock()
	now := time.Now()
	if now.Sub(m.last[text]) < warnEvery {
		m.hushed[text]++
		m.mu.Unlock()
		return
	}
	hushed := m.hushed[text]
	m.hushed[text], m.last[text] = 0, now
	m.mu.Unlock()
	if hushed > 0 {
		args = append(args, "not_logged", hushed)
	}
	log.Warn(text, args...)
}

// logWriter forwards memberlist's log. Warnings are rate-limited, and everything else is logged at debug level.
type logWriter struct{ g *Gossip }

// Write is part of io.Writer; it gets one line.
func (w logWriter) Write(b []byte) (int, error) {
	line := strings.TrimSpace(string(b))
	if _, rest, ok := strings.Cut(line, "memberlist: "); ok {
		line = rest
	}
	switch {
	case strings.Contains(line, "unacceptable label") || strings.Contains(line, "label header"):
		w.g.metrics.refused.WithLabelValues("deployment").Inc()
		w.g.metrics.warn(w.g.log, "a node of another deployment, or something else, talks to this node's gossip",
			"err", clip(line, 300))
	case strings.Contains(line, "Decrypt packet failed") || strings.Contains(line, "o installed keys could decrypt") ||
		strings.Contains(line, "is not encrypted"):
		w.g.metrics.refused.WithLabelValues("key").Inc()
		w.g.metrics.warn(w.g.log, "a node with another gossip key talks to this one; the key must be the same on all",
			"err", clip(line, 300))
	default:
		w.g.log.Debug("memberlist", "line", clip(line, 300))
	}
	return len(b), nil
}

var (
	descNodes = gauge.Desc("shortline_gossip_nodes", "Nodes known, by region and whether clients may be sent to them.",
		"of_region", "state")
	descRTT = gauge.Desc("shortline_region_rtt_seconds", "Estimated round trip from this node, by region.",
		"of_region")
	descLoad = gauge.Desc("shortline_region_load_ratio",
		"Part of the capacity in use, by region; 0 where none is set.", "of_region")
	descSpill = gauge.Desc("shortline_region_spill_ratio",
		"Share of the nearest clients that are sent elsewhere, by region.", "of_region")
	descSkew = gauge.Desc("shortline_clock_skew_seconds",
		"Greatest difference between the clock of this node and of another.")
	descView = gauge.Desc("shortline_gossip_view_timestamp_seconds", "When the view was made.")
)

// tellView reports the view at each scrape.
func (g *Gossip) tellView(out gauge.Out) {
	v := g.View()
	var skew time.Duration
	for i := range v.Places {
		p := &v.Places[i]
		id := string(p.ID)
		ready, alive := p.Ready, 0
		for j := range p.Nodes {
			if n := &p.Nodes[j]; n.Alive {
				alive++
				skew = max(skew, n.Skew.Abs())
			}
		}
		out.Set(descNodes, float64(ready), id, "ready")
		out.Set(descNodes, float64(alive-ready), id, "not_ready")
		out.Set(descNodes, float64(len(p.Nodes)-alive), id, "dead")
		out.Set(descRTT, p.RTT.Seconds(), id)
		out.Set(descLoad, p.Load, id)
		out.Set(descSpill, p.Spill, id)
	}
	out.Set(descSkew, skew.Seconds())
	out.Set(descView, float64(v.At.UnixMilli())/1000)
}
