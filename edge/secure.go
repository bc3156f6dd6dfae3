package edge

import (
	"github.com/labstack/echo/v4"
)

var (
	noSniff = []string{"nosniff"}
	onlyTLS = []string{"max-age=31536000"} // a year; subdomains are left to their owners
)

// secure is the middleware that sets security headers. They stop a browser from reinterpreting a response and from
// downgrading from TLS. The pages' own policies say what a page may load and do.
func (s *Server) secure(next echo.HandlerFunc) echo.HandlerFunc {
	return func(c echo.Context) error {
		h := c.Response().Header()
		h["X-Content-Type-Options"] = noSniff
		if c.Request().TLS != nil {
			h["Strict-Transport-Security"] = onlyTLS
		}
		return next(c)
	}
}
