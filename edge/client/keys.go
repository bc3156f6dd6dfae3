package client

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"time"

	"github.com/shortline/shortline"
)

// Key is an API key without its secret.
type Key struct {
	ID        shortline.KeyID     `json:"id"`
	Name      string              `json:"name"`
	Scopes    []shortline.Scope   `json:"scopes"`
	Stores    []shortline.StoreID `json:"stores,omitempty"` // empty: all
	CreatedAt time.Time           `json:"created_at"`
	RevokedAt *time.Time          `json:"revoked_at,omitempty"`
	ExpiresAt *time.Time          `json:"expires_at,omitempty"`
	// LastUsedAt is the hour in which the key was last used; nil: never, as far as is known.
	LastUsedAt *time.Time `json:"last_used_at,omitempty"`
}

// KeySpec describes a key to create.
type KeySpec struct {
	Name   string              `json:"name"`
	Scopes []shortline.Scope   `json:"scopes"`
	Stores []shortline.StoreID `json:"stores,omitempty"`
	// ExpiresAt is when the key expires; nil means never.
	ExpiresAt *time.Time `json:"expires_at,omitempty"`
}

// KeyAnswer is one key.
type KeyAnswer struct {
	Answer `json:"-"`
	Key
	// Secret is the key itself. Only the call that creates the key returns it, and it cannot be shown again.
	Secret string `json:"key,omitempty"`
}

// KeysAnswer is every key, revoked ones too.
type KeysAnswer struct {
	Answer `json:"-"`
	Keys   []Key `json:"keys"`
}

// CreateKey creates an API key. It is retried only after a 429, or if the server was not reached at all. After an
// UnreachableError, a key may exist whose secret nobody knows. Keys lists it.
func (c *Client) CreateKey(ctx context.Context, spec KeySpec) (*KeyAnswer, error) {
	body, err := json.Marshal(spec)
	if err != nil {
		return nil, fmt.Errorf("key %s: %w", spec.Name, err)
	}
	return ask[KeyAnswer](ctx, c, call{admin: true, method: http.MethodPost, path: "/admin/v1/keys",
		body: body, contentType: "application/json"})
}

// RotateKey creates a successor for a key. The old key expires after the overlap. Retries are as for CreateKey. An
// unknown id is shortline.ErrNotFound.
func (c *Client) RotateKey(ctx context.Context, id shortline.KeyID, overlap time.Duration) (*KeyAnswer, error) {
	return ask[KeyAnswer](ctx, c, call{
		admin: true, method: http.MethodPost, path: "/admin/v1/keys/" + url.PathEscape(string(id)) + "/rotate",
		body: fmt.Appendf(nil, `{"overlap_s":%d}`, int(overlap.Seconds())), contentType: "application/json",
	})
}

// Keys returns all keys.
func (c *Client) Keys(ctx context.Context) (*KeysAnswer, error) {
	return ask[KeysAnswer](ctx, c, call{admin: true, method: http.MethodGet, path: "/admin/v1/keys", repeatable: true})
}

// RevokeKey revokes a key permanently. An unknown id is shortline.ErrNotFound.
func (c *Client) RevokeKey(ctx context.Context, id shortline.KeyID) (*KeyAnswer, error) {
	return ask[KeyAnswer](ctx, c, call{
		admin: true, method: http.MethodDelete, path: "/admin/v1/keys/" + url.PathEscape(string(id)),
		repeatable: true,
	})
}
