package main

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/shortline/shortline/edge/client"
)

var (
	anyRegion   = strings.NewReplacer(`=~"$region"`, `=~".+"`, `="$region"`, `=~".+"`, `="$instance"`, `=~".+"`)
	labelValues = regexp.MustCompile(`^label_values\((.*), \w+\)$`)
	listensAt   = regexp.MustCompile(`msg="Listening on" address=(\S+)`)
)

// testDashboards makes Prometheus scrape the planet, configured as in deploy/prometheus but once a second. Every query
// of every dashboard must return series, except for those on rareMetrics.
func (w *world) testDashboards(told) {
	program, err := exec.LookPath("prometheus")
	if err != nil {
		if os.Getenv("SHORTLINE_REQUIRE_SERVERS") == "1" {
			w.Fatal(err)
		}
		fmt.Fprintf(os.Stderr, "SKIPPED %s: no prometheus\n", w.Name())
		w.Skip("no prometheus")
	}
	base := w.prometheus(program)
	open := map[string]string{} // queries without a result yet, by the dashboard's query
	boards, err := filepath.Glob(filepath.Join(deployFolder, "grafana", "*.json"))
	w.check(err)
	for _, path := range boards {
		text, err := os.ReadFile(path)
		w.check(err)
		var board any
		w.check(json.Unmarshal(text, &board))
		for _, expr := range expressions(board) {
			rare := slices.ContainsFunc([]string{"shortline_forecast_error_people",
				"shortline_forecast_band_coverage_ratio"}, func(m string) bool { return strings.Contains(expr, m) })
			if expr != "prometheus" && !rare { // "prometheus" is the data source variable
				query := strings.TrimSuffix(expr, " == 1") // the series must exist, but the condition need not hold
				if m := labelValues.FindStringSubmatch(expr); m != nil {
					query = m[1]
				}
				open[filepath.Base(path)+": "+expr] = anyRegion.Replace(query)
			}
		}
	}
	if len(open) < 80 {
		w.Fatalf("only %d queries were found", len(open))
	}
	all, answered := len(open), func(query string) bool {
		_, text := w.fetch(base + "/api/v1/query?query=" + url.QueryEscape(query))
		var a struct {
			Status, Error string
			Data          struct{ Result []any }
		}
		w.check(json.Unmarshal([]byte(text), &a))
		if a.Status != "success" {
			w.Fatalf("%s: %s", query, a.Error)
		}
		return len(a.Data.Result) > 0
	}
	if answered("shortline_nosuch") {
		w.Error("a metric that is not there gives series: the test cannot fail")
	}
	w.follow(w.Nodes()[0], w.stores[0])
	for end := time.Now().Add(time.Minute); len(open) > 0 &&
		time.Now().Before(end); time.Sleep(200 * time.Millisecond) {
		w.somethingHappens()
		for expr, query := range open {
			if answered(query) {
				delete(open, expr)
			}
		}
	}
	for expr := range open {
		w.Errorf("no series: %s", expr)
	}
	w.Logf("%d of %d queries gave series", all-len(open), all)
}

// somethingHappens sends a few typical requests to every region, including invalid ones.
func (w *world) somethingHappens() {
	for _, n := range w.Nodes() {
		w.setQueue(n, new(client.Session), w.stores[0], int(time.Now().UnixMilli()%100))
		w.fetch(n.API() + "/v1/nearby?lat=51.5&lng=-0.12")
		w.fetch(n.API() + "/v1/stores/" + string(w.stores[0]))
		if status, _ := w.fetch(n.API() + "/v1/stores/nosuch"); status != http.StatusNotFound {
			w.Errorf("a store that is not there: %d", status)
		}
	}
}

// prometheus starts a Prometheus that scrapes the planet, and returns its base URL.
func (w *world) prometheus(program string) string {
	dir := w.TempDir()
	for _, name := range []string{"prometheus.yml", "rules.yml", "alerts.yml"} {
		text, err := os.ReadFile(filepath.Join(deployFolder, "prometheus", name))
		w.check(err)
		if name == "prometheus.yml" {
			text = []byte(strings.ReplaceAll(string(text), "_interval: 10s", "_interval: 1s"))
		}
		w.check(os.WriteFile(filepath.Join(dir, name), text, 0o600))
	}
	w.check(os.Mkdir(filepath.Join(dir, "targets"), 0o700))
	target := func(kind, region, admin string) {
		text, err := json.Marshal([]any{map[string]any{
			"targets": []string{strings.TrimPrefix(admin, "http://")}, "labels": map[string]string{"region": region},
		}})
		w.check(err)
		w.check(os.WriteFile(filepath.Join(dir, "targets", kind+"-"+region+".json"), text, 0o600))
	}
	for _, r := range w.Regions() {
		target("nodes", string(r.ID), r.Nodes[0].Admin())
		target("db", string(r.ID), r.Postgres.Admin())
	}
	target("witness", "witness", w.Witness().Admin())
	log := new(safeBuffer)
	cmd := exec.Command(program, "--config.file", filepath.Join(dir, "prometheus.yml"),
		"--storage.tsdb.path", filepath.Join(dir, "data"), "--web.listen-address", "127.0.0.1:0")
	cmd.Stdout, cmd.Stderr = log, log
	w.check(cmd.Start())
	w.Cleanup(func() {
		_ = cmd.Process.Signal(syscall.SIGTERM)
		_ = cmd.Wait()
		if w.Failed() {
			w.Logf("prometheus said:\n%s", log)
		}
	})
	var m []string
	w.eventually("prometheus listens", func() bool { m = listensAt.FindStringSubmatch(log.String()); return m != nil })
	base := "http://" + m[1]
	w.eventually("prometheus is ready", func() bool {
		status, _ := w.fetch(base + "/-/ready")
		return status == http.StatusOK
	})
	return base
}
