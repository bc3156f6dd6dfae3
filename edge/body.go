package edge

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"reflect"
	"unicode/utf8"

	"github.com/labstack/echo/v4"
)

const maxJSONBody = 1 << 20

// readBody reads a JSON body of at most limit bytes.
func readBody(c echo.Context, limit int64) ([]byte, error) {
	if kind := mediaType(c.Request()); kind != "" && kind != "application/json" {
		return nil, &apiError{kind: kindMedia, detail: fmt.Sprintf("the body is %q; send application/json", clip(kind))}
	}
	return readText(c, limit)
}

// readText reads a body of any type that is UTF-8, not empty, and of at most limit bytes once unpacked.
func readText(c echo.Context, limit int64) ([]byte, error) {
	plain, err := unpackedBody(c, limit)
	if err != nil {
		return nil, err
	}
	body, err := io.ReadAll(http.MaxBytesReader(nil, plain, limit))
	switch {
	case err != nil:
		return nil, brokenBody(c.Request(), err)
	case len(bytes.TrimSpace(body)) == 0:
		return nil, malformed("body", "is empty; a JSON object is required")
	case !utf8.Valid(body):
		return nil, malformed("body", "is not valid UTF-8")
	}
	return body, nil
}

// readJSON reads the body, one JSON object, into v. It also returns the body's text.
func readJSON(c echo.Context, limit int64, v any) ([]byte, error) {
	body, err := readBody(c, limit)
	if err != nil {
		return nil, err
	}
	return body, decode(body, v)
}

// decode reads one JSON object and nothing else into v. It names every member that is unknown or of the wrong type.
// v has the other members then, so that the caller can check them too.
func decode(body []byte, v any) error {
	dec := json.NewDecoder(bytes.NewReader(body))
	dec.DisallowUnknownFields()
	err := dec.Decode(v)
	if end := dec.InputOffset(); end > 0 && end < int64(len(bytes.TrimRight(body, " \t\r\n"))) {
		return malformed("body", "has more after the JSON object, at byte %d", end)
	}
	if err == nil {
		return nil
	}
	mended, faults := mend(body, reflect.TypeOf(v))
	if mended == nil {
		return jsonProblem(err)
	}
	return cmp.Or(faults, jsonProblem(json.Unmarshal(mended, v)))
}

// jsonProblem says why a body is not a JSON object.
func jsonProblem(err error) error {
	var syntax *json.SyntaxError
	var kind *json.UnmarshalTypeError
	switch {
	case err == nil:
		return nil
	case errors.As(err, &syntax):
		return malformed("body", "is not JSON, at byte %d: %v", syntax.Offset, syntax)
	case errors.Is(err, io.ErrUnexpectedEOF), errors.Is(err, io.EOF):
		return malformed("body", "is not JSON: it ends too early")
	case errors.As(err, &kind):
		return invalid("body", "%s", wrongType(kind))
	}
	return malformed("body", "cannot be read: %v", err)
}

// answer writes v as JSON with the token, if there is one.
func (s *Server) answer(c echo.Context, status int, token string, v any) error {
	h := c.Response().Header()
	if token != "" {
		h.Set(headerToken, token)
	}
	if h.Get("Cache-Control") == "" || s.cfg.RequireKeyForReads { // a cache would hand it out without the key
		h["Cache-Control"] = noStoreHeader
	}
	h["Content-Type"] = jsonHeader
	c.Response().WriteHeader(status)
	if c.Request().Method == http.MethodHead {
		return nil
	}
	if text, ok := v.(jsonText); ok {
		_, err := c.Response().Write(append(text.appendTo(nil), '\n'))
		return err
	}
	return json.NewEncoder(c.Response()).Encode(v)
}
