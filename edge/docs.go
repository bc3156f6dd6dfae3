package edge

import (
	"bytes"
	"cmp"
	_ "embed"
	"encoding/json"
	"fmt"
	"html/template"
	"net/http"
	"sync"

	"github.com/labstack/echo/v4"

	"github.com/shortline/shortline"
)

//go:embed docs.js
var docsScript []byte

// exampleURL is the page's placeholder for the node's own URL.
const exampleURL = "https://shortline.example"

const docsPolicy = "default-src 'none'; script-src 'self'; connect-src 'self'; style-src 'unsafe-inline'; " +
	"base-uri 'none'; form-action 'none'; frame-ancestors 'none'"

// documentRoutes serve the OpenAPI document of the routes, the page that shows it, and the client for browsers.
// The document and the page are made when they are first asked for, so that a node starts sooner.
func (s *Server) documentRoutes(routes []route) []route {
	const cache = "public, max-age=300"
	get := func(path string, h echo.HandlerFunc) route {
		return route{method: http.MethodGet, path: path, handler: h}
	}
	doc := sync.OnceValues(func() (*document, error) { return newDocument(s.cfg.Version, routes) })
	written := func(write func(*document) ([]byte, error), adapt func(*http.Request, []byte) *file) echo.HandlerFunc {
		once := sync.OnceValues(func() ([]byte, error) {
			d, err := doc()
			if err != nil {
				return nil, err
			}
			return write(d)
		})
		return bare(func(c echo.Context) error {
			text, err := once()
			if err != nil {
				return fmt.Errorf("write the documentation: %w", err)
			}
			varyByURL(c.Response().Header())
			return adapt(c.Request(), text).serve(c)
		})
	}
	return []route{
		get("/openapi.json", written((*document).text, func(r *http.Request, text []byte) *file {
			server := appendJSON([]byte(`"url": `), cmp.Or(s.ownPath(r), "/"))
			return newFile("application/json", cache, bytes.Replace(text, []byte(`"url": "/"`), server, 1))
		})),
		get("/docs", written((*document).page, func(r *http.Request, page []byte) *file {
			own := template.HTMLEscapeString(cmp.Or(s.ownURL(r), exampleURL))
			f := newFile("text/html; charset=utf-8", cache, bytes.ReplaceAll(page, []byte(exampleURL), []byte(own)))
			f.policy = docsPolicy
			return f
		})),
		get("/docs.js", bare(newFile("text/javascript; charset=utf-8", cache, docsScript).serve)),
		get("/shortline.js", bare(newFile("text/javascript; charset=utf-8", cache, module).serve)),
		get("/problems/:name", func(c echo.Context) error {
			for _, k := range problemKinds() {
				if k.name == c.Param("name") {
					return c.Redirect(http.StatusFound, s.ownPath(c.Request())+"/docs#problem-"+k.name)
				}
			}
			return fmt.Errorf("problem %q: %w", clip(c.Param("name")), shortline.ErrNotFound)
		}),
	}
}

func (d *document) text() ([]byte, error) { return json.MarshalIndent(d.OpenAPI, "", " ") }
