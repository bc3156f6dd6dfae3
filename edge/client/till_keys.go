package client

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"time"

	"github.com/shortline/shortline"
)

const tillKeysPath = "/v1/till-keys"

// MaxTillKeys is how many stores one call of CreateTillKeys may name.
const MaxTillKeys = 1000

// TillKeysSpec describes till keys to create. A till key reports and reads the queue of one store.
type TillKeysSpec struct {
	Stores    []shortline.StoreID `json:"stores"`
	Name      string              `json:"name,omitempty"`       // empty: "till"
	ExpiresAt *time.Time          `json:"expires_at,omitempty"` // nil: never
	// Seed is a secret, for example from crypto/rand.Text. Another call with the same API key and seed gets the same
	// key for each store. If it is empty, each call gets a new seed, which covers the call's own retries.
	Seed string `json:"seed"`
}

// NewKey is an API key with its secret.
type NewKey struct {
	Key
	Secret string `json:"key"`
}

// NewKeysAnswer has a key for each store, in their order.
type NewKeysAnswer struct {
	Answer `json:"-"`
	Keys   []NewKey `json:"keys"`
}

// CreateTillKeys makes a till key for each store, or none. All calls for till keys go to the public API and need the
// scope stores:write.
func (c *Client) CreateTillKeys(ctx context.Context, spec TillKeysSpec) (*NewKeysAnswer, error) {
	spec.Seed = cmp.Or(spec.Seed, rand.Text())
	body, err := json.Marshal(spec)
	if err != nil {
		return nil, fmt.Errorf("till keys: %w", err)
	}
	out, err := ask[NewKeysAnswer](ctx, c, call{method: http.MethodPost, path: tillKeysPath,
		body: body, contentType: "application/json", repeatable: true})
	if err == nil && len(out.Keys) != len(spec.Stores) {
		return nil, fmt.Errorf("the server answered %d keys for %d stores", len(out.Keys), len(spec.Stores))
	}
	return out, err
}

// TillKeys returns the till keys of a store, including expired and revoked ones.
func (c *Client) TillKeys(ctx context.Context, store shortline.StoreID) (*KeysAnswer, error) {
	return ask[KeysAnswer](ctx, c, call{method: http.MethodGet, path: tillKeysPath,
		query: url.Values{"store": {string(store)}}, repeatable: true, read: true})
}

// RotateTillKey is RotateKey for a till key. Any other key is shortline.ErrNotFound.
func (c *Client) RotateTillKey(ctx context.Context, id shortline.KeyID, overlap time.Duration) (*KeyAnswer, error) {
	return ask[KeyAnswer](ctx, c, call{method: http.MethodPost, path: tillKeyPath(id) + "/rotate",
		body: fmt.Appendf(nil, `{"overlap_s":%d}`, int(overlap.Seconds())), contentType: "application/json"})
}

// RevokeTillKey is RevokeKey for a till key. Any other key is shortline.ErrNotFound.
func (c *Client) RevokeTillKey(ctx context.Context, id shortline.KeyID) (*KeyAnswer, error) {
	return ask[KeyAnswer](ctx, c, call{method: http.MethodDelete, path: tillKeyPath(id), repeatable: true})
}

func tillKeyPath(id shortline.KeyID) string { return tillKeysPath + "/" + url.PathEscape(string(id)) }
