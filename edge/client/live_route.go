package client

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"time"
)

// target returns the server to try next, and how long its Retry-After still lasts. Among the servers that may be asked
// now, it picks the first that has not failed, or else the one that failed longest ago.
func (r *liveRun) target(ctx context.Context) (string, time.Duration) {
	now := time.Now()
	maps.DeleteFunc(r.notBefore, func(_ string, at time.Time) bool { return !at.After(now) })
	server := r.client.server
	if !r.cfg.Stay {
		if len(r.bad) > 0 && len(r.notBefore) == 0 {
			r.learnRoute(ctx)
		}
		server = slices.MinFunc(r.known, func(a, b string) int {
			return cmp.Or(r.notBefore[a].Compare(r.notBefore[b]), slices.Index(r.bad, a)-slices.Index(r.bad, b))
		})
	}
	return server, max(0, r.notBefore[server].Sub(now))
}

// learnRoute asks for the regions after a server has failed. If no server answers, it keeps the known ones.
func (r *liveRun) learnRoute(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, 3*time.Second)
	defer cancel()
	path := "/v1/route"
	if a := r.cfg.Area; a != nil {
		path += fmt.Sprintf("?lat=%v&lng=%v", a.Lat, a.Lng)
	}
	for _, base := range r.known {
		if base == r.bad[len(r.bad)-1] && len(r.known) > 1 {
			continue
		}
		if urls := r.client.route(ctx, base, path); len(urls) > 0 {
			r.known = urls
			break
		}
	}
}

// route asks one server for the regions' base URLs. It returns none on failure.
func (c *Client) route(ctx context.Context, base, path string) []string {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, base+path, nil)
	if err != nil {
		return nil
	}
	req.Header.Set("User-Agent", c.cfg.UserAgent)
	if c.cfg.Key != "" {
		req.Header.Set("Authorization", "Bearer "+c.cfg.Key)
	}
	resp, err := c.cfg.HTTPClient.Do(req)
	if err != nil {
		return nil
	}
	defer resp.Body.Close()
	var answer struct{ Regions []liveRegion }
	if resp.StatusCode != http.StatusOK ||
		json.NewDecoder(http.MaxBytesReader(nil, resp.Body, 1<<20)).Decode(&answer) != nil {
		return nil
	}
	return baseURLs(answer.Regions, c.server)
}

// liveRegion is a region in a route or a reconnect message.
type liveRegion struct {
	Name string `json:"name"`
	URL  string `json:"url"`
}

// baseURLs returns the regions' URLs that a client of the named server can use. A non-empty result includes the named
// server. A node may not know that it is behind a proxy. Then it advertises either its loopback address, which is
// dropped, or the proxy's bare host, which is read as the named server.
func baseURLs(regions []liveRegion, named string) []string {
	home, err := url.Parse(named)
	if err != nil {
		return nil
	}
	var urls []string
	for _, r := range regions {
		base := trimSlash(r.URL)
		u, err := url.Parse(base)
		if err != nil || checkBaseURL(base) != nil || onLoopback(u) && !onLoopback(home) {
			continue
		}
		if u.Host == home.Host && u.Path == "" {
			base = named
		}
		if !slices.Contains(urls, base) {
			urls = append(urls, base)
		}
	}
	if len(urls) > 0 && !slices.Contains(urls, named) {
		urls = append(urls, named)
	}
	return urls
}

func onLoopback(u *url.URL) bool {
	addr, err := netip.ParseAddr(u.Hostname())
	return u.Hostname() == "localhost" || err == nil && addr.IsLoopback()
}
