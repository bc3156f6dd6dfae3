package edge

import (
	"bytes"
	"compress/gzip"
	_ "embed"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"strings"

	"github.com/labstack/echo/v4"
)

// module is the client for browsers, an ES module without dependencies. "make client" builds it from client/js.
//
//go:embed shortline.js
var module []byte

// file is a built-in file of the console, the documentation or the browser client.
type file struct {
	contentType string
	cache       string // Cache-Control
	policy      string // Content-Security-Policy; empty: none
	body        []byte
	gzipped     bool // whether body is gzipped
	tag         string
}

func newFile(contentType, cache string, body []byte) *file {
	hash := bodyHash(body)
	return &file{contentType: contentType, cache: cache, body: body, tag: fmt.Sprintf("%x", hash[:8])}
}

// serve responds with the file, or with 304 if the client has it.
func (f *file) serve(c echo.Context) error {
	r, h := c.Request(), c.Response().Header()
	sameForAllOrigins(h)
	tag, packed := `"`+f.tag+`"`, false
	if f.gzipped {
		h.Add("Vary", "Accept-Encoding")
		if packed = acceptsGzip(r.Header.Get("Accept-Encoding")); !packed {
			tag = `"` + f.tag + `-plain"`
		}
	}
	h.Set("ETag", tag)
	h.Set("Cache-Control", f.cache)
	if etagMatches(r.Header.Get("If-None-Match"), tag) {
		return c.NoContent(http.StatusNotModified)
	}
	if f.policy != "" {
		h.Set("Content-Security-Policy", f.policy)
	}
	var body io.Reader = bytes.NewReader(f.body)
	switch {
	case packed:
		h.Set("Content-Encoding", "gzip")
		h.Set("Content-Length", strconv.Itoa(len(f.body)))
	case f.gzipped && r.Method == http.MethodHead:
		body = http.NoBody
	case f.gzipped:
		plain, err := gzip.NewReader(body)
		if err != nil {
			return fmt.Errorf("unpack a file: %w", err)
		}
		body = plain
	}
	return c.Stream(http.StatusOK, f.contentType, body)
}

// etagMatches reports whether an If-None-Match header matches the tag, by weak comparison. The tag of the compressed
// form also matches.
func etagMatches(header, tag string) bool {
	if strings.TrimSpace(header) == "*" {
		return true
	}
	for candidate := range strings.SplitSeq(header, ",") {
		candidate = strings.TrimPrefix(strings.TrimSpace(candidate), "W/")
		if candidate == tag || candidate == strings.TrimSuffix(tag, `"`)+`-gzip"` {
			return true
		}
	}
	return false
}

// acceptsGzip reads an Accept-Encoding header.
func acceptsGzip(header string) bool {
	any := false
	for part := range strings.SplitSeq(header, ",") {
		name, params, _ := strings.Cut(part, ";")
		weight := 1.0
		if q, ok := strings.CutPrefix(strings.ReplaceAll(strings.ToLower(params), " ", ""), "q="); ok {
			weight, _ = strconv.ParseFloat(q, 64)
		}
		switch strings.ToLower(strings.TrimSpace(name)) {
		case "gzip", "x-gzip":
			return weight > 0
		case "*":
			any = weight > 0
		}
	}
	return any
}
