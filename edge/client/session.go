package client

import (
	"slices"
	"sync"
)

// Session records what one user has seen so far, as the tokens of the responses. It is safe for concurrent use. Clients
// of several regions may share one. Then a read in one region sees what was written through another.
//
// Tokens are opaque, so the client cannot tell which of two concurrent responses is newer. The session keeps both
// tokens until a response is known to cover them. A read covers the token that it sent. A write covers all tokens known
// when it was sent. If there are several tokens, the next read asks for consistency=strong, which covers them all.
//
// For many cheap concurrent reads, give each its own session, or read with Eventual.
type Session struct {
	mu       sync.Mutex
	frontier []string // the candidates for the newest token, in order of arrival; guarded by mu
}

// Token returns the newest token, or one of the candidates for it. It returns "" for a new session. Pass it to another
// session's Observe to make that session see what this one saw.
func (s *Session) Token() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.frontier) == 0 {
		return ""
	}
	return s.frontier[len(s.frontier)-1]
}

// Observe adds a token from elsewhere. Later reads are at least as new as that token.
func (s *Session) Observe(token string) { s.replace(nil, token) }

// Forget resets the session.
func (s *Session) Forget() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.frontier = nil
}

// known returns a copy of the frontier.
func (s *Session) known() []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.frontier)
}

// replace adds token and drops the covered tokens. token must be at least as new as each of them.
func (s *Session) replace(covered []string, token string) {
	if token == "" {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.frontier = slices.DeleteFunc(s.frontier, func(t string) bool { return t == token || slices.Contains(covered, t) })
	s.frontier = append(s.frontier, token)
}
