package shortline

import (
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"crypto/subtle"
	"encoding/base32"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"
)

// Scope is something that an API key may do.
type Scope string

// The scopes.
const (
	ScopeQueueWrite  Scope = "queue:write"  // report queues, of all stores or of those that the key names
	ScopeStoresWrite Scope = "stores:write" // create, change, delete and import stores, and manage their till keys
	ScopeRead        Scope = "read"         // read, where reads need a key
	ScopeAdmin       Scope = "admin"        // everything, including the operator's actions
)

// Scopes lists all scopes.
func Scopes() []Scope { return []Scope{ScopeQueueWrite, ScopeStoresWrite, ScopeRead, ScopeAdmin} }

// KeyID is the public part of an API key; it may be shown and logged.
type KeyID string

// Key is a stored API key. It holds only the hash of the secret.
type Key struct {
	ID     KeyID   `json:"id" doc:"The public part of the key"`
	Name   string  `json:"name" doc:"Who or what the key is for"`
	Scopes []Scope `json:"scopes" doc:"What it may do: queue:write, stores:write, read, admin"`
	// Stores limits ScopeQueueWrite to these; empty means all.
	Stores []StoreID `json:"stores,omitempty" doc:"Limits queue:write to these stores; all if absent"`
	// Hash is the SHA-256 of the secret. The secret has 160 random bits, so a slow hash would add nothing.
	Hash      [sha256.Size]byte `json:"-"`
	CreatedAt time.Time         `json:"created_at" doc:"When it was made"`
	RevokedAt *time.Time        `json:"revoked_at,omitempty" doc:"When it was revoked, if it was"`
	// ExpiresAt is when the key expires. Nil means never.
	ExpiresAt *time.Time `json:"expires_at,omitempty" doc:"When it expires; never if absent"`
	// LastUsedAt is when the key was last used, to the hour. Nil means that no use is known.
	LastUsedAt *time.Time `json:"last_used_at,omitempty" doc:"When it was last used, to the hour"`
	Rev        uint64     `json:"-"`
}

// KeyUse says that a key was used at a time.
type KeyUse struct {
	ID KeyID
	At time.Time
}

// Follow makes k a valid successor of old: a revoked key stays revoked, the expiry only moves earlier, and the latest
// use wins. So a change that arrives late, or is based on a stale state, cannot restore access.
func (k *Key) Follow(old *Key) {
	if old.RevokedAt != nil {
		k.RevokedAt = old.RevokedAt
	}
	if old.ExpiresAt != nil && (k.ExpiresAt == nil || old.ExpiresAt.Before(*k.ExpiresAt)) {
		k.ExpiresAt = old.ExpiresAt
	}
	if old.LastUsedAt != nil && (k.LastUsedAt == nil || old.LastUsedAt.After(*k.LastUsedAt)) {
		k.LastUsedAt = old.LastUsedAt
	}
}

// ErrBadKey says that a text is not an API key at all.
var ErrBadKey = errors.New(`not an API key; a key looks like "sl_ID_SECRET"`)

const keyAlphabet = "abcdefghijkmnpqrstuvwxyz23456789"

var keyEncoding = base32.NewEncoding(keyAlphabet).WithPadding(base32.NoPadding)

// NewKey makes an API key and returns it with its secret form "sl_ID_SECRET", which is shown once and kept nowhere.
func NewKey(name string, scopes []Scope, stores []StoreID, now time.Time) (Key, string, error) {
	var random [keyBytes]byte
	_, _ = rand.Read(random[:]) // never returns an error: it crashes the program if the system has no entropy
	return newKey(random, name, scopes, stores, now)
}

// NewTillKey is NewKey for the till of one store. The id and the secret are derived from seed and store, so the same
// seed gives the same key again. The seed must be as hard to guess as a key.
func NewTillKey(seed []byte, name string, store StoreID, now time.Time) (Key, string, error) {
	mac := hmac.New(sha256.New, seed)
	mac.Write([]byte(store))
	return newKey([keyBytes]byte(mac.Sum(nil)), name, []Scope{ScopeQueueWrite}, []StoreID{store}, now)
}

// keyBytes is how many random bytes a key takes: 10 for its id and 20 for its secret.
const keyBytes = 30

func newKey(random [keyBytes]byte, name string, scopes []Scope, stores []StoreID, now time.Time) (Key, string, error) {
	k := Key{Name: strings.TrimSpace(name), Scopes: slices.Clone(scopes), Stores: slices.Clone(stores),
		CreatedAt: now.UTC().Truncate(time.Second)}
	slices.Sort(k.Scopes)
	k.Scopes = slices.Compact(k.Scopes)
	slices.Sort(k.Stores)
	k.Stores = slices.Compact(k.Stores)
	k.ID = KeyID(keyEncoding.EncodeToString(random[:10]))
	secret := keyEncoding.EncodeToString(random[10:])
	k.Hash = sha256.Sum256([]byte(secret))
	return k, "sl_" + string(k.ID) + "_" + secret, k.Validate()
}

// ParseKey splits a key's secret form into its public id and the hash of its secret. The error is ErrBadKey.
func ParseKey(text string) (KeyID, [sha256.Size]byte, error) {
	var none [sha256.Size]byte
	rest, ok := strings.CutPrefix(text, "sl_")
	if !ok {
		return "", none, ErrBadKey
	}
	id, secret, ok := strings.Cut(rest, "_")
	if !ok || len(id) != 16 || len(secret) != 32 || strings.Trim(id+secret, keyAlphabet) != "" {
		return "", none, ErrBadKey
	}
	return KeyID(id), sha256.Sum256([]byte(secret)), nil
}

// Matches reports whether hash matches the key's secret and the key is not revoked. It compares in constant time.
func (k *Key) Matches(hash [sha256.Size]byte) bool {
	return subtle.ConstantTimeCompare(k.Hash[:], hash[:]) == 1 && k.RevokedAt == nil
}

// Ended tells whether the key is revoked or has expired.
func (k *Key) Ended(now time.Time) bool {
	return k.RevokedAt != nil || k.ExpiresAt != nil && !now.Before(*k.ExpiresAt)
}

// Allows tells whether the key has the scope; admin has every one.
func (k *Key) Allows(s Scope) bool {
	return slices.Contains(k.Scopes, s) || slices.Contains(k.Scopes, ScopeAdmin)
}

// AllowsQueue tells whether the key may report the queue of the store.
func (k *Key) AllowsQueue(id StoreID) bool {
	if slices.Contains(k.Scopes, ScopeAdmin) {
		return true
	}
	return slices.Contains(k.Scopes, ScopeQueueWrite) && (len(k.Stores) == 0 || slices.Contains(k.Stores, id))
}

// Till returns the store of a till key, and "" for any other key. A till key has ScopeQueueWrite alone, for exactly
// one store. It may also read that store.
func (k *Key) Till() StoreID {
	if len(k.Scopes) == 1 && k.Scopes[0] == ScopeQueueWrite && len(k.Stores) == 1 {
		return k.Stores[0]
	}
	return ""
}

// Validate reports every fault of k as one *InvalidError, or nil.
func (k *Key) Validate() error {
	var f faults
	if k.Name == "" {
		f.add("name", "is required; say who or what the key is for")
	}
	f.text("name", k.Name, MaxNameBytes)
	if len(k.Scopes) == 0 {
		f.add("scopes", "at least one of %s is required", scopeList())
	}
	for i, s := range k.Scopes {
		if !slices.Contains(Scopes(), s) {
			f.add(fmt.Sprintf("scopes[%d]", i), "%q is not a scope; there are %s", s, scopeList())
		}
	}
	if len(k.Stores) > 1000 {
		f.add("stores", "names %d stores, at most 1000 are allowed", len(k.Stores))
	}
	if len(k.Stores) > 0 && !slices.Contains(k.Scopes, ScopeQueueWrite) {
		f.add("stores", "limits queue:write, which the key does not have")
	}
	for i, id := range k.Stores {
		if d := storeIDFault(string(id)); d != "" {
			f.add(fmt.Sprintf("stores[%d]", i), "%s", d)
		}
	}
	return f.err()
}

func scopeList() string {
	var names []string
	for _, s := range Scopes() {
		names = append(names, string(s))
	}
	return strings.Join(names, ", ")
}
