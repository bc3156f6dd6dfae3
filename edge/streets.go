package edge

import (
	"embed"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"path"
	"time"

	"github.com/labstack/echo/v4"

	"github.com/shortline/shortline"
)

// streetFonts is Noto Sans with its licence; see docs/design/dependencies.md.
//
//go:embed fonts
var streetFonts embed.FS

// Streets is a street map in a PMTiles file. The node checks it and serves its bytes. The page reads it by ranges.
type Streets struct {
	file *os.File
	info *archiveInfo
}

// OpenStreets opens a file and checks that the page can draw it. The caller closes it after the Server has stopped.
func OpenStreets(name string) (*Streets, error) {
	stat, err := os.Stat(name)
	if err != nil {
		return nil, fmt.Errorf("%w: name a PMTiles file on this machine", err)
	}
	if !stat.Mode().IsRegular() {
		return nil, fmt.Errorf("%s is not a file", name)
	}
	file, err := os.Open(name)
	if err != nil {
		return nil, err
	}
	info, err := inspectArchive(file, stat.Size())
	if err != nil {
		_ = file.Close()
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	return &Streets{file, info}, nil
}

// Close closes the file.
func (m *Streets) Close() error { return m.file.Close() }

// streetRoutes serve everything below /streets/. If m is nil, map.json says null and there is nothing else.
func streetRoutes(m *Streets) ([]route, error) {
	var routes []route
	add := func(name string, handler echo.HandlerFunc) {
		routes = append(routes, route{method: http.MethodGet, path: "/streets/" + name, handler: handler})
	}
	var info *archiveInfo
	if m != nil {
		info = m.info
		add(":file", m.serve)
		add("fonts/:name", serveStreetFont)
	}
	text, err := json.Marshal(info)
	if err != nil {
		return nil, fmt.Errorf("describe the street map: %w", err)
	}
	add("map.json", newFile("application/json", "no-cache", text).serve)
	return routes, nil
}

// serve ignores the query. The page uses it to give each range its own entry in the browser's cache.
func (m *Streets) serve(c echo.Context) error {
	if c.Param("file") != m.info.File {
		return fmt.Errorf("street map %q: %w", clip(c.Param("file")), shortline.ErrNotFound)
	}
	stat, err := m.file.Stat()
	if err != nil {
		return fmt.Errorf("read the street map: %w", err)
	}
	// Browsers keep these bytes for a year, so they must never come from another archive.
	_, name, err := readArchiveStart(m.file, stat.Size())
	if err != nil {
		return fmt.Errorf("read the street map: %w", err)
	}
	if name != m.info.File {
		return &apiError{kind: kindNotReady, retryAfter: time.Minute,
			detail: "the file of --map was overwritten; restart the node to use the new one"}
	}
	h := c.Response().Header()
	h.Set("Content-Type", "application/vnd.pmtiles")
	h.Set("Cache-Control", "public, max-age=31536000, immutable, no-transform")
	h.Set("ETag", `"`+name+`"`)
	http.ServeContent(c.Response(), c.Request(), "", time.Time{}, io.NewSectionReader(m.file, 0, stat.Size()))
	return nil
}

func serveStreetFont(c echo.Context) error {
	name := c.Param("name")
	body, err := streetFonts.ReadFile("fonts/" + name)
	if err != nil {
		return fmt.Errorf("font %q: %w", clip(name), shortline.ErrNotFound)
	}
	contentType := "font/woff2"
	if path.Ext(name) == ".txt" {
		contentType = "text/plain; charset=utf-8"
	}
	return newFile(contentType, "public, max-age=2592000", body).serve(c)
}
