package edge

import (
	"embed"
	"fmt"
	"io/fs"
	"net/http"
	"net/url"
	"path"
	"slices"
	"strings"

	"github.com/labstack/echo/v4"

	"github.com/shortline/shortline"
)

// consoleFiles is the map console, which "make console" builds from edge/console/src. Most files are gzipped and
// sent as they are. They are committed, so building the program needs no Node.js.
//
//go:embed console/dist
var consoleFiles embed.FS

// consoleTypes are the media types of the console's files. They must not depend on the machine's MIME tables.
var consoleTypes = map[string]string{
	".html": "text/html; charset=utf-8",
	".js":   "text/javascript; charset=utf-8",
	".mjs":  "text/javascript; charset=utf-8",
	".css":  "text/css; charset=utf-8",
	".json": "application/json",
	".svg":  "image/svg+xml",
	".png":  "image/png",

	".webmanifest": "application/manifest+json",
}

// readConsole returns the console's files by their paths, such as index.html and assets/NAME.
func readConsole(files fs.FS) (map[string]*file, error) {
	found := map[string]*file{}
	err := fs.WalkDir(files, ".", func(name string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() || name == "sources.sha256" {
			return err
		}
		body, err := fs.ReadFile(files, name)
		if err != nil {
			return err
		}
		name, gzipped := strings.CutSuffix(name, ".gz")
		cache := "no-cache"
		if strings.HasPrefix(name, "assets/") { // their names have the hash of their content
			cache = "public, max-age=31536000, immutable"
		}
		f := newFile(consoleTypes[path.Ext(name)], cache, body)
		if f.gzipped = gzipped; f.contentType == "" {
			return fmt.Errorf("%s: no media type is known for it", name)
		}
		found[name] = f
		return nil
	})
	if err != nil {
		return nil, fmt.Errorf("read the console: %w", err)
	}
	if found["index.html"] == nil {
		return nil, fmt.Errorf("read the console: it has no page; build it with: make console")
	}
	return found, nil
}

// consoleRoutes serve the map console, the till and the shops' pages.
func (s *Server) consoleRoutes() ([]route, error) {
	built, err := fs.Sub(consoleFiles, "console/dist")
	if err != nil {
		return nil, fmt.Errorf("read the console: %w", err)
	}
	files, err := readConsole(built)
	if err != nil {
		return nil, err
	}
	shops, err := newShopPages(s, files)
	if err != nil {
		return nil, err
	}
	return []route{
		{method: http.MethodGet, path: "/", handler: s.consolePage(files["index.html"])},
		{method: http.MethodGet, path: "/app-worker.js", handler: files["app-worker.js"].serve},
		{method: http.MethodGet, path: "/app.webmanifest", handler: files["app.webmanifest"].serve},
		{method: http.MethodGet, path: "/till", handler: s.consolePage(files["till.html"])},
		{method: http.MethodGet, path: "/till-worker.js", handler: files["till-worker.js"].serve},
		{method: http.MethodGet, path: "/till.webmanifest", handler: files["till.webmanifest"].serve},
		{method: http.MethodGet, path: "/s/:id", handler: shops.serve},
		{method: http.MethodGet, path: "/assets/:name", handler: func(c echo.Context) error {
			f := files["assets/"+c.Param("name")]
			if f == nil {
				return fmt.Errorf("asset %q: %w", clip(c.Param("name")), shortline.ErrNotFound)
			}
			if err := noParameters(c.Request().URL.RawQuery); err != nil {
				return err
			}
			c.Response().Header().Set("Referrer-Policy", "no-referrer")
			return f.serve(c)
		}},
	}, nil
}

// consolePage serves a page that may only load files from this node and connect to the regions.
func (s *Server) consolePage(page *file) echo.HandlerFunc {
	return func(c echo.Context) error {
		h := c.Response().Header()
		h.Set("Content-Security-Policy", "default-src 'none'; script-src 'self'; style-src 'self'; "+
			"img-src 'self' data: blob:; worker-src 'self'; manifest-src 'self'; connect-src "+
			s.connectSources(c.Request())+"; base-uri 'none'; form-action 'none'; frame-ancestors 'none'")
		h.Set("Permissions-Policy", "geolocation=(self), camera=(), microphone=()")
		h.Set("Cross-Origin-Opener-Policy", "same-origin")
		h.Set("Referrer-Policy", "no-referrer")
		return page.serve(c) // ignore parameters: trackers add some to links
	}
}

// connectSources names this node and every region, for the connect-src of a policy.
func (s *Server) connectSources(r *http.Request) string {
	sources := []string{"'self'"}
	allow := func(base string) {
		u, err := url.Parse(base)
		if err != nil || u.Scheme != "http" && u.Scheme != "https" || !plainHost(u.Host) {
			return
		}
		for _, source := range []string{
			u.Scheme + "://" + u.Host, "ws" + strings.TrimPrefix(u.Scheme, "http") + "://" + u.Host,
		} {
			if !slices.Contains(sources, source) {
				sources = append(sources, source)
			}
		}
	}
	allow(s.ownURL(r)) // in some browsers 'self' excludes WebSockets
	v := s.steering.look()
	for i := range v.Places {
		for j := range v.Places[i].Nodes {
			allow(shownURL(v.Places[i].Nodes[j].API, outsider(r)))
		}
	}
	return strings.Join(sources, " ")
}

// plainHost reports whether a host and port are safe to put in a policy.
func plainHost(host string) bool {
	return host != "" && len(host) <= 255 && strings.IndexFunc(host, func(r rune) bool {
		return !(r >= 'a' && r <= 'z' || r >= 'A' && r <= 'Z' || r >= '0' && r <= '9' ||
			strings.ContainsRune(".-:[]", r))
	}) < 0
}
