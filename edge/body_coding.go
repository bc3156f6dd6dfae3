package edge

import (
	"compress/gzip"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"

	"github.com/labstack/echo/v4"
)

// maxUnpacked bounds the decompressed size of an import. Other calls have lower limits of their own.
const maxUnpacked = 1 << 30

// unpackedBody returns the request's body without its Content-Encoding. A compressed one may unpack to limit bytes.
func unpackedBody(c echo.Context, limit int64) (io.ReadCloser, error) {
	r := c.Request()
	switch coding := strings.ToLower(strings.Join(r.Header["Content-Encoding"], ", ")); coding {
	case "", "identity":
		return r.Body, nil
	case "gzip", "x-gzip":
		// Empty blocks unpack to nothing, so the packed bytes need a limit too.
		plain, err := gzip.NewReader(http.MaxBytesReader(nil, r.Body, 2*limit))
		if err != nil {
			return nil, brokenBody(r, err)
		}
		return http.MaxBytesReader(nil, plain, limit), nil
	default:
		c.Response().Header().Set("Accept-Encoding", "gzip")
		return nil, &apiError{kind: kindMedia,
			detail: fmt.Sprintf("the body is compressed with %q; send it as it is, or with gzip", clip(coding))}
	}
}

// brokenBody is the refusal of a body that could not be read to its end.
func brokenBody(r *http.Request, err error) error {
	switch {
	case errors.As(err, new(*http.MaxBytesError)):
		return err
	case r.Header.Get("Content-Encoding") != "":
		return malformed("body", "is damaged, cut short, or not what Content-Encoding says")
	}
	return &apiError{kind: kindMalformed, detail: "the body ended before its time", cause: err}
}
