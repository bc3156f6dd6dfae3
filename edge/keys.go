package edge

import (
	"fmt"
	"net/http"
	"time"

	"github.com/labstack/echo/v4"

	"github.com/shortline/shortline"
	"github.com/shortline/shortline/replication"
)

// KeyRequest asks for a new API key.
type KeyRequest struct {
	Name   string              `json:"name" minLength:"1" maxLength:"200" doc:"Who or what the key is for"`
	Scopes []shortline.Scope   `json:"scopes" minItems:"1" doc:"queue:write, stores:write, read, admin"`
	Stores []shortline.StoreID `json:"stores,omitempty" maxItems:"1000" doc:"Limits queue:write; all stores if absent"`
	// ExpiresAt is when the key expires.
	ExpiresAt *time.Time `json:"expires_at,omitempty" doc:"When the key expires; never if absent"`
}

// RotateRequest asks for a successor of a key.
type RotateRequest struct {
	OverlapS int `json:"overlap_s,omitempty" minimum:"0" maximum:"7776000" doc:"Seconds until the old key expires; at most 90 days" default:"86400"`
}

// NewKeyAnswer is a new key. Its secret is shown here and never again.
type NewKeyAnswer struct {
	shortline.Key
	Secret string `json:"key" doc:"Send it as: Authorization: Bearer KEY. It is not kept and cannot be shown again"`
}

// KeysAnswer lists the API keys, revoked ones too.
type KeysAnswer struct {
	Keys []shortline.Key `json:"keys" doc:"The keys, without their secrets"`
}

// createKey answers POST /admin/v1/keys.
func (s *Server) createKey(c echo.Context) error {
	r := c.Request()
	var in KeyRequest
	_, err := readJSON(c, 256<<10, &in)
	key, secret, badKey := shortline.NewKey(in.Name, in.Scopes, in.Stores, s.now())
	expires, badExpiry := s.keyExpiry(in.ExpiresAt)
	if err := joinFaults(err, badKey, badExpiry); err != nil {
		return err
	}
	key.ExpiresAt = expires
	_, token, err := s.submit(r.Context(), replication.Write{Items: []replication.Item{{Key: &key}}})
	if err != nil {
		return err
	}
	s.log.Info("API key created", "key", key.ID, "name", key.Name, "scopes", key.Scopes)
	return s.answer(c, http.StatusCreated, token.String(), NewKeyAnswer{Key: key, Secret: secret})
}

// keyExpiry checks the expires_at of a request, which may be nil.
func (s *Server) keyExpiry(asked *time.Time) (*time.Time, error) {
	if asked == nil {
		return nil, nil
	}
	at := asked.UTC().Truncate(time.Second)
	if !at.After(s.now()) {
		return nil, invalid("expires_at", "is in the past")
	}
	return &at, nil
}

// keyFilter selects the keys that a route may see and change.
type keyFilter func(*shortline.Key) bool

func anyKey(*shortline.Key) bool { return true }

// withKey passes the key that the path names to next. A key that the filter rejects is not found.
func (s *Server) withKey(visible keyFilter, next func(echo.Context, *shortline.Key) error) echo.HandlerFunc {
	return bare(func(c echo.Context) error {
		st, err := s.state()
		if err != nil {
			return err
		}
		id := pathParam(c, "id")
		key := st.key(shortline.KeyID(id))
		if key == nil || !visible(key) {
			return fmt.Errorf("API key %s: %w", clip(id), shortline.ErrNotFound)
		}
		return next(c, key)
	})
}

// rotateKey creates a key with the same rights and sets an expiry for the old one, in one transaction.
func (s *Server) rotateKey(c echo.Context, known *shortline.Key) error {
	r := c.Request()
	in := RotateRequest{OverlapS: 86400}
	if r.ContentLength != 0 {
		if _, err := readJSON(c, 4<<10, &in); err != nil {
			return err
		}
	}
	if in.OverlapS < 0 || in.OverlapS > 90*86400 {
		return invalid("overlap_s", "%d is not between 0 and 7776000", in.OverlapS)
	}
	if known.Ended(s.now()) {
		return invalid("id", "the key %s has ended; make another with: shortline keys create", known.ID)
	}
	key, secret, err := shortline.NewKey(known.Name, known.Scopes, known.Stores, s.now())
	if err != nil {
		return err
	}
	old, end := *known, s.now().UTC().Truncate(time.Second).Add(time.Duration(in.OverlapS)*time.Second)
	if old.ExpiresAt != nil { // the successor gets the old key's full lifetime
		life := s.now().UTC().Truncate(time.Second).Add(old.ExpiresAt.Sub(old.CreatedAt))
		key.ExpiresAt = &life
	}
	if old.ExpiresAt == nil || end.Before(*old.ExpiresAt) {
		old.ExpiresAt = &end
	}
	_, token, err := s.submit(r.Context(), replication.Write{Items: []replication.Item{{Key: &key}, {Key: &old}}})
	if err != nil {
		return err
	}
	s.log.Info("API key rotated", "key", old.ID, "by", key.ID, "name", key.Name, "ends", old.ExpiresAt)
	return s.answer(c, http.StatusCreated, token.String(), NewKeyAnswer{Key: key, Secret: secret})
}

// listKeys answers GET /admin/v1/keys.
func (s *Server) listKeys(c echo.Context) error {
	st, err := s.state()
	if err != nil {
		return err
	}
	return s.answer(c, http.StatusOK, "", KeysAnswer{Keys: st.listKeys(anyKey)})
}

// revokeKey ends a key permanently. A key that is already revoked does not change.
func (s *Server) revokeKey(c echo.Context, known *shortline.Key) error {
	r := c.Request()
	if err := checkUntagged(r.Header); err != nil {
		return err
	}
	if known.RevokedAt != nil {
		return s.answer(c, http.StatusOK, s.appliedToken(), known)
	}
	key, at := *known, s.now().UTC().Truncate(time.Second)
	key.RevokedAt = &at
	_, token, err := s.submit(r.Context(), replication.Write{Items: []replication.Item{{Key: &key}}})
	if err != nil {
		return err
	}
	s.log.Info("API key revoked", "key", key.ID, "name", key.Name)
	return s.answer(c, http.StatusOK, token.String(), &key)
}
