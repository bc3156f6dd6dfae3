package edge

import (
	"context"
	"errors"
	"time"

	"github.com/shortline/shortline/edge/forward"
	"github.com/shortline/shortline/replication"
)

// commit makes a write durable. All writes of clients go through it.
func (s *Server) commit(ctx context.Context, w replication.Write) (replication.Result, replication.Token, error) {
	hold, cancel := context.WithTimeout(ctx, s.cfg.WriteHold)
	defer cancel()
	res, token, err := s.writer.Submit(hold, w)
	switch {
	case err != nil && errors.Is(err, replication.ErrOutcomeUnknown):
		return res, token, err
	case errors.Is(err, context.DeadlineExceeded) && hold.Err() != nil && ctx.Err() == nil:
		return res, token, &apiError{kind: kindOverloaded, retryAfter: time.Second,
			detail: "the write waited for " + s.cfg.WriteHold.String() + " and was withdrawn; nothing was written"}
	case errors.Is(err, replication.ErrOverloaded), errors.Is(err, replication.ErrClosed),
		errors.Is(err, context.Canceled), errors.Is(err, forward.ErrNoPrimary),
		errors.Is(err, replication.ErrNotPrimary), errors.As(err, new(*apiError)):
		return res, token, err
	case err != nil:
		return res, token, &apiError{kind: kindStoreUnavailable, retryAfter: time.Second, cause: err,
			detail: "the database did not take the write; nothing was written"}
	case res.Err != nil:
		return res, token, res.Err
	}
	return res, token, nil
}

// submit makes a write durable, and lets this node's own readers see it before it is acknowledged.
func (s *Server) submit(ctx context.Context, w replication.Write) (replication.Result, replication.Token, error) {
	res, token, err := s.commit(ctx, w)
	if err == nil {
		s.show(ctx, token)
	}
	return res, token, err
}

// show waits until a write is visible in memory. A timeout is not a failure: the write is already durable, and the
// client can read it with the token.
func (s *Server) show(ctx context.Context, t replication.Token) {
	ctx, cancel := context.WithTimeout(ctx, s.cfg.SessionWait)
	defer cancel()
	_ = s.feed.Wait(ctx, t)
}

// shownReports is the most queue reports in flight at a node for which each response still waits until the report is
// visible.
const shownReports = 16

// report is submit for queue reports. With many in flight it does not wait for memory. A client that must read its own
// report has the token, and a lone client always sees it.
func (s *Server) report(ctx context.Context, w replication.Write) (replication.Result, replication.Token, error) {
	s.reports.Add(1)
	defer s.reports.Add(-1)
	res, token, err := s.commit(ctx, w)
	if err == nil && s.reports.Load() <= shownReports {
		s.show(ctx, token)
	}
	return res, token, err
}
