package edge

import (
	"crypto/sha256"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"strings"

	"github.com/labstack/echo/v4"

	"github.com/shortline/shortline"
)

// bearer returns the request's API key, or nil if it has none. A malformed, unknown, revoked or expired key is a 401.
func (s *Server) bearer(r *http.Request) (*shortline.Key, error) {
	header := r.Header.Get("Authorization")
	if header == "" {
		return nil, nil
	}
	scheme, text, _ := strings.Cut(header, " ")
	if !strings.EqualFold(scheme, "Bearer") {
		return nil, unauthorized("the header Authorization must be: Bearer KEY")
	}
	id, hash, err := shortline.ParseKey(strings.TrimSpace(text))
	if err != nil {
		return nil, unauthorized(err.Error())
	}
	st, err := s.state()
	if err != nil {
		return nil, err
	}
	key := st.key(id)
	if key == nil {
		key = new(shortline.Key) // take as long as for a known key
		_ = key.Matches(hash)
		return nil, unauthorized("this API key is not known here; list the keys with: shortline keys list")
	}
	if !key.Matches(hash) {
		if key.RevokedAt != nil {
			return nil, unauthorized("this API key was revoked; make another with: shortline keys create")
		}
		return nil, unauthorized("this API key is not known here; list the keys with: shortline keys list")
	}
	if key.Ended(s.now()) {
		return nil, unauthorized("this API key has expired; make another with: shortline keys create, " +
			"or next time in good time with: shortline keys rotate")
	}
	s.uses.note(key, s.now())
	return key, nil
}

func unauthorized(detail string) error { return &apiError{kind: kindUnauthorized, detail: detail} }

// allow returns the request's API key if it has the scope.
func (s *Server) allow(r *http.Request, scope shortline.Scope) (*shortline.Key, error) {
	key, err := s.bearer(r)
	switch {
	case err != nil:
		return nil, err
	case key == nil:
		return nil, unauthorized(fmt.Sprintf(
			"this needs an API key with the scope %s; send the header Authorization: Bearer KEY", scope))
	case !key.Allows(scope):
		return nil, &apiError{
			kind: kindForbidden, detail: fmt.Sprintf("the API key %s does not have the scope %s", key.ID, scope),
		}
	}
	return key, nil
}

// allowRead lets every read pass unless reads need a key.
func (s *Server) allowRead(r *http.Request) error {
	if !s.cfg.RequireKeyForReads {
		return nil
	}
	_, err := s.allow(r, shortline.ScopeRead)
	return err
}

// allowReadOf is allowRead for one store. The till keys of that store may read it too.
func (s *Server) allowReadOf(r *http.Request, id shortline.StoreID) error {
	if s.readsOnly(r) == id {
		return nil
	}
	return s.allowRead(r)
}

// readsOnly returns the one store that a request may read, if reads need a key and it has a till key. Otherwise it
// returns "".
func (s *Server) readsOnly(r *http.Request) shortline.StoreID {
	if s.cfg.RequireKeyForReads {
		if key, _ := s.bearer(r); key != nil {
			return key.Till()
		}
	}
	return ""
}

// allowFollow refuses a live subscription that goes beyond the store of readsOnly.
func allowFollow(only shortline.StoreID, o *liveOrder) error {
	if only == "" || !o.area && slices.Equal(o.ids, []shortline.StoreID{only}) {
		return nil
	}
	return &apiError{kind: kindForbidden, detail: fmt.Sprintf("this till key may follow the store %s alone", only)}
}

// allowQueue tells whether the key may report the store's queue.
func allowQueue(key *shortline.Key, id shortline.StoreID) error {
	if key.AllowsQueue(id) {
		return nil
	}
	return &apiError{kind: kindForbidden,
		detail: fmt.Sprintf("the API key %s may report the queues of some stores, but not of %s", key.ID, id)}
}

// require is the middleware that lets only requests with the scope pass.
func (s *Server) require(scope shortline.Scope) echo.MiddlewareFunc {
	return func(next echo.HandlerFunc) echo.HandlerFunc {
		return func(c echo.Context) error {
			if _, err := s.allow(c.Request(), scope); err != nil {
				return err
			}
			return next(c)
		}
	}
}

// adminGuard returns the admin port's handler.
//
// On a loopback address, anyone who reaches the port is an operator. A web page in the operator's browser must not be
// one, so a foreign Host or Origin is refused. Also, bodies must be JSON, which a page cannot send across origins
// without a preflight.
//
// On any other address, everything except the probes and metrics requires the admin scope.
func (s *Server) adminGuard(addr net.Addr) http.Handler {
	loopback := false
	if ap, err := netip.ParseAddrPort(addr.String()); err == nil {
		loopback = ap.Addr().Unmap().IsLoopback()
	}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if err := s.guardAdmin(r, loopback); err != nil {
			w.Header()[headerRegion] = s.regionHeader
			w.Header()[headerRequestID] = requestID(r.Header)
			s.audit(r, "the admin port", w.Header()[headerRequestID][0], asAPIError(err).kind.status, asAPIError(err))
			_ = writeProblem(w, r, asAPIError(err))
			linger(w, r)
			return
		}
		if loopback && (r.Method == http.MethodGet || r.Method == http.MethodHead) && servesConsole(r.URL.Path) {
			if r.URL.Path == "/" && r.URL.RawQuery == "" {
				http.Redirect(w, r, "/?admin", http.StatusFound) // tells the page that this is the admin port
				return
			}
			s.public.ServeHTTP(w, r)
			return
		}
		s.admin.ServeHTTP(w, r)
	})
}

// servesConsole reports whether a path belongs to the map console or its data. A local operator opens the console on
// the admin port, where verbs need no key.
func servesConsole(path string) bool {
	switch path {
	case "/", "/app-worker.js", "/app.webmanifest", "/shortline.js", "/docs", "/docs.js", "/openapi.json", "/healthz":
		return true
	}
	return strings.HasPrefix(path, "/assets/") || strings.HasPrefix(path, "/streets/") ||
		strings.HasPrefix(path, "/v1/")
}

func (s *Server) guardAdmin(r *http.Request, loopback bool) error {
	if !loopback {
		switch r.URL.Path {
		case "/livez", "/readyz", "/metrics":
			return nil
		}
		_, err := s.allow(r, shortline.ScopeAdmin)
		return err
	}
	if !isLoopbackHost(r.Host) {
		return &apiError{kind: kindForbidden,
			detail: fmt.Sprintf("the admin port answers only to its own address, not to the host %q", clip(r.Host))}
	}
	if origin := r.Header.Get("Origin"); origin != "" {
		_, host, _ := strings.Cut(origin, "://")
		if !isLoopbackHost(host) {
			return &apiError{
				kind: kindForbidden, detail: fmt.Sprintf("the admin port does not answer pages of %q", clip(origin)),
			}
		}
	}
	if r.ContentLength != 0 && mediaType(r) != "application/json" {
		return &apiError{kind: kindMedia, detail: "bodies on the admin port must be application/json"}
	}
	return nil
}

func isLoopbackHost(hostport string) bool {
	host := hostport
	if h, _, err := net.SplitHostPort(hostport); err == nil {
		host = h
	}
	host = strings.TrimSuffix(strings.TrimPrefix(host, "["), "]")
	if strings.EqualFold(host, "localhost") {
		return true
	}
	ip, err := netip.ParseAddr(host)
	return err == nil && ip.Unmap().IsLoopback()
}

// bodyHash identifies a request body for idempotency.
func bodyHash(body []byte) [sha256.Size]byte { return sha256.Sum256(body) }
