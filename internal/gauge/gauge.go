// Package gauge makes collectors of gauges that are read together, when Prometheus asks for them.
package gauge

import "github.com/prometheus/client_golang/prometheus"

// Desc describes a gauge.
func Desc(name, help string, labels ...string) *prometheus.Desc {
	return prometheus.NewDesc(name, help, labels, nil)
}

// New returns a collector that calls read on each scrape. read may report any subset of descs.
func New(read func(Out), descs ...*prometheus.Desc) prometheus.Collector {
	return collector{read, descs}
}

type collector struct {
	read  func(Out)
	descs []*prometheus.Desc
}

func (c collector) Collect(ch chan<- prometheus.Metric) { c.read(ch) }

func (c collector) Describe(ch chan<- *prometheus.Desc) {
	for _, d := range c.descs {
		ch <- d
	}
}

// Out receives the values of a scrape.
type Out chan<- prometheus.Metric

// Set reports a gauge's value.
func (o Out) Set(d *prometheus.Desc, v float64, labels ...string) {
	o <- prometheus.MustNewConstMetric(d, prometheus.GaugeValue, v, labels...)
}

// Flag reports 1 if on is true, and otherwise 0.
func (o Out) Flag(d *prometheus.Desc, on bool, labels ...string) {
	o.Set(d, map[bool]float64{true: 1}[on], labels...)
}
