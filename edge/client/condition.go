package client

import (
	"context"
	"errors"
	"net/http"

	"github.com/shortline/shortline"
)

// Condition makes a write depend on what is stored, so that it does not overwrite somebody else's change.
// Nodes of releases without conditional writes ignore it.
type Condition struct {
	// Match is the ETag of an earlier answer: the store must not have changed since. "*" means that it must exist.
	Match string
	// Absent means that there must be no such store.
	Absent bool
}

// ErrConditionFailed says that a Condition did not hold, and nothing was written. Test for it with errors.Is.
var ErrConditionFailed = errors.New("the condition does not hold")

// PutStoreIf is PutStore under a condition. If an answer is lost and the retry finds the store changed, that change may
// be this write. The error is then not ErrConditionFailed, but a *Problem whose OutcomeUnknown is true.
func (c *Client) PutStoreIf(ctx context.Context, s shortline.Store, only Condition) (*StoreAnswer, error) {
	if err := only.validate(); err != nil {
		return nil, err
	}
	return c.putStore(ctx, s, only)
}

// DeleteStoreIf is DeleteStore under a condition. Its errors are those of PutStoreIf.
func (c *Client) DeleteStoreIf(ctx context.Context, id shortline.StoreID, only Condition) error {
	if err := only.validate(); err != nil {
		return err
	}
	return c.deleteStore(ctx, id, only)
}

func (c Condition) validate() error {
	if (c.Match != "") == c.Absent {
		return errors.New("a condition needs either Match or Absent")
	}
	return nil
}

func (c Condition) addTo(h http.Header) {
	if c.Match != "" {
		h.Set("If-Match", c.Match)
	}
	if c.Absent {
		h.Set("If-None-Match", "*")
	}
}

// wroteNothing reports whether a failed attempt surely had no effect. A node's 503 promises that; a proxy's does not.
func wroteNothing(err error) bool {
	if p, ok := errors.AsType[*Problem](err); ok {
		return p.Status == http.StatusTooManyRequests || p.Status == http.StatusServiceUnavailable && p.Type != ""
	}
	u, ok := errors.AsType[*UnreachableError](err)
	return ok && u.neverSent()
}

func conditionUnclear() *Problem {
	return &Problem{Type: "/problems/outcome-unknown", Title: "The outcome is unknown",
		Status: http.StatusGatewayTimeout,
		Detail: "an answer was lost, and the store has changed since, perhaps by this write; read it again"}
}
