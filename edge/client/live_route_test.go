package client

import (
	"strings"
	"testing"
)

func TestNamedServerStays(t *testing.T) {
	const named = "https://shop.test/queues"
	for _, tt := range []struct{ named, told, want string }{
		{named, "https://eu.test/ https://us.test/q", "https://eu.test https://us.test/q " + named},
		{named, named + " https://shop.test/eu", named + " https://shop.test/eu"},
		{named, "http://shop.test", named},
		{named, "http://127.0.0.1:8080 http://localhost http://[::1]:1 nonsense", ""}, // the known servers are kept
		{"http://localhost:1", "http://127.0.0.1:2", "http://127.0.0.1:2 http://localhost:1"},
	} {
		var regions []liveRegion
		for url := range strings.FieldsSeq(tt.told) {
			regions = append(regions, liveRegion{URL: url})
		}
		if got := strings.Join(baseURLs(regions, tt.named), " "); got != tt.want {
			t.Errorf("told %s: %q, want %q", tt.told, got, tt.want)
		}
	}
}
