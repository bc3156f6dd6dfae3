package main

import (
	"fmt"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/maxmind/mmdbwriter"
	dto "github.com/prometheus/client_model/go"
	"github.com/prometheus/common/expfmt"
	"github.com/prometheus/common/model"

	"github.com/shortline/shortline/edge/client"
	"github.com/shortline/shortline/internal/planet"
	"github.com/shortline/shortline/regions"
)

// TestPlanetObserved compares pages, rules and dashboards with the metrics of two regions and a witness. With
// SHORTLINE_TEST_UPDATE=1 it rewrites the table of docs/metrics.md.
func TestPlanetObserved(t *testing.T) {
	collector := newOTLPReceiver(t)
	w := startWorld(t, 4,
		planet.Options{Env: []string{otlpEndpointEnv + "=" + collector.URL, "OTEL_BSP_SCHEDULE_DELAY=100"},
			Regions: []regions.ID{"us-east", "ap-southeast"}, Nodes: 1,
			NodeArgs: []string{"--dns-listen", "127.0.0.1:0", "--dns-zone", "shortline.test", "--geoip", emptyGeoIP(t),
				"--log-format", "json", "--otlp-sample", "1"}})
	w.eventually("spans are sent", func() bool {
		for _, m := range w.scrape(w.Nodes()[0].Admin())["shortline_trace_spans_total"].GetMetric() {
			if m.GetCounter().GetValue() > 0 {
				return true
			}
		}
		return false
	})
	w.setQueue(w.Region("ap-southeast").Nodes[0], new(client.Session), w.stores[1], 5)
	all := w.told()
	for _, part := range []struct {
		name string
		test func(*world, told)
	}{
		{"docs/metrics.md", (*world).testMetricsPage},
		{"rules and dashboards", (*world).testRules},
		{"dashboards in Prometheus", (*world).testDashboards},
		{"doctor", (*world).testDoctor},
		{"a trace of a write", func(w *world, _ told) { w.testTrace(collector) }},
		{"writes that share a transaction", func(w *world, _ told) { w.testTracedBatch(collector) }},
	} {
		t.Run(part.name, func(t *testing.T) { part.test(w.part(t), all) })
	}
}

// emptyGeoIP writes an empty GeoIP database.
func emptyGeoIP(t *testing.T) string {
	t.Helper()
	db, err := mmdbwriter.New(mmdbwriter.Options{
		DatabaseType: "Test-City", Description: map[string]string{"en": "empty"}, RecordSize: 24,
	})
	if err != nil {
		t.Fatal(err)
	}
	return writtenGeoIP(t, db)
}

// writtenGeoIP writes a database to a file of its own.
func writtenGeoIP(t *testing.T, db *mmdbwriter.Tree) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "geo.mmdb")
	f, err := os.Create(path)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := db.WriteTo(f); err != nil {
		t.Fatal(err)
	}
	if err := f.Close(); err != nil {
		t.Fatal(err)
	}
	return path
}

// toldMetric is one metric as the page describes it.
type toldMetric struct {
	kind   string // the Prometheus type
	labels []string
	by     []string        // the kinds of processes that export it
	values map[string]bool // each "label=value" seen; nil if unknown
}

type told map[string]*toldMetric

// rareMetrics appear only with data that a test cannot produce in a minute.
var rareMetrics = told{
	"shortline_forecast_error_people":        {"gauge", []string{"forecast", "horizon_hours"}, []string{"node"}, nil},
	"shortline_forecast_band_coverage_ratio": {"gauge", []string{"horizon_hours"}, []string{"node"}, nil},
}

// told asks every process of the planet for its metrics.
func (w *world) told() told {
	w.Helper()
	all := told{}
	for name, m := range rareMetrics {
		c := *m
		all[name] = &c
	}
	add := func(who, url string) {
		for name, f := range w.scrape(url) {
			if !strings.HasPrefix(name, "shortline_") {
				continue
			}
			m := all[name]
			if m == nil {
				m = &toldMetric{kind: strings.ToLower(f.GetType().String()), values: map[string]bool{}}
				all[name] = m
			}
			if !slices.Contains(m.by, who) {
				m.by = append(m.by, who)
			}
			for _, series := range f.GetMetric() {
				for _, l := range series.GetLabel() {
					if m.values != nil {
						m.values[l.GetName()+"="+l.GetValue()] = true
					}
					if !slices.Contains(m.labels, l.GetName()) {
						m.labels = append(m.labels, l.GetName())
					}
				}
			}
		}
	}
	for _, r := range w.Regions() {
		for _, n := range r.Nodes {
			add("node", n.Admin())
		}
		add("db", r.Postgres.Admin())
	}
	if witness := w.Witness(); witness != nil {
		add("witness", witness.Admin())
	}
	for _, m := range all {
		slices.Sort(m.labels)
		slices.Sort(m.by)
	}
	return all
}

func (w *world) scrape(url string) map[string]*dto.MetricFamily {
	w.Helper()
	res, err := w.http.Get(url + "/metrics")
	w.check(err)
	defer func() { _ = res.Body.Close() }()
	if res.StatusCode != http.StatusOK {
		w.Fatalf("%s/metrics answers %s", url, res.Status)
	}
	parser := expfmt.NewTextParser(model.UTF8Validation)
	families, err := parser.TextToMetricFamilies(res.Body)
	w.check(err)
	return families
}

const (
	metricsPage  = "../../docs/metrics.md"
	metricsTable = "| from | prefix | names and labels |\n|---|---|---|\n"
)

// testMetricsPage checks that the page lists exactly the metrics that the processes export.
func (w *world) testMetricsPage(told told) {
	text, err := os.ReadFile(metricsPage)
	w.check(err)
	head, have, ok := strings.Cut(string(text), metricsTable)
	if !ok {
		w.Fatalf("%s has no table that begins with %q", metricsPage, metricsTable)
	}
	want := told.table(w)
	if os.Getenv("SHORTLINE_TEST_UPDATE") == "1" {
		w.check(os.WriteFile(metricsPage, []byte(head+metricsTable+want), 0o644))
		return
	}
	had := lineSet(have)
	for line := range lineSet(want) {
		if !had[line] {
			w.Errorf("the page lacks\n%s", line)
		}
		delete(had, line)
	}
	for line := range had {
		w.Errorf("no process tells\n%s", line)
	}
	if w.Failed() {
		w.Log("with SHORTLINE_TEST_UPDATE=1 this test writes the table anew")
	}
}

func lineSet(text string) map[string]bool {
	set := map[string]bool{}
	for line := range strings.Lines(text) {
		if line = strings.TrimSpace(line); line != "" {
			set[line] = true
		}
	}
	return set
}

// table is the page's table. Metrics of the same processes share a row if their names begin with the same word.
// The page derives a metric's type from its name, so table checks that rule.
func (t told) table(tb testing.TB) string {
	family := func(name string) string {
		word, _, _ := strings.Cut(strings.TrimPrefix(name, "shortline_"), "_")
		return word + "_"
	}
	sizes := map[string]int{}
	for name, m := range t {
		sizes[fmt.Sprint(m.by, family(name))]++
	}
	rows := map[string][]string{}
	for _, name := range slices.Sorted(maps.Keys(t)) {
		m, entry, prefix := t[name], strings.TrimPrefix(name, "shortline_"), "none"
		if rest, ok := strings.CutPrefix(entry, family(name)); ok && sizes[fmt.Sprint(m.by, family(name))] > 1 {
			entry, prefix = rest, "`"+family(name)+"`"
		}
		if m.labels != nil {
			entry += "{" + strings.Join(m.labels, ",") + "}"
		}
		entry = "`" + entry + "`"
		switch total := strings.HasSuffix(name, "_total"); {
		case m.kind == "histogram" && !total:
			entry += " (H)"
		case m.kind == "counter" && total, m.kind == "gauge" && !total:
		default:
			tb.Errorf("%s is a %s, which its name does not say", name, m.kind)
		}
		row := strings.Join(m.by, ", ") + " | " + prefix
		rows[row] = append(rows[row], entry)
	}
	var b strings.Builder
	for _, row := range slices.Sorted(maps.Keys(rows)) {
		fmt.Fprintf(&b, "| %s | %s |\n", row, strings.Join(rows[row], ", "))
	}
	return b.String()
}
