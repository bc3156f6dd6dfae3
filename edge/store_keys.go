package edge

import (
	"cmp"
	"crypto/rand"
	"fmt"
	"net/http"
	"slices"
	"time"

	"github.com/danielgtaylor/huma/v2"
	"github.com/labstack/echo/v4"

	"github.com/shortline/shortline"
	"github.com/shortline/shortline/replication"
)

const (
	maxTillKeys      = 1000 // in one request
	minSeed, maxSeed = 26, 128
)

// TillKeysRequest asks for a till key for each of some stores.
type TillKeysRequest struct {
	Stores    []shortline.StoreID `json:"stores" minItems:"1" maxItems:"1000" doc:"Stores that exist, each once"`
	Name      string              `json:"name,omitempty" maxLength:"200" doc:"Name of the keys" default:"till"`
	ExpiresAt *time.Time          `json:"expires_at,omitempty" doc:"When the keys end; never where absent"`
	Seed      string              `json:"seed,omitempty" minLength:"26" maxLength:"128" doc:"Random, secret text"`
}

// NewKeysAnswer has the keys just made, in the order of the request's stores.
type NewKeysAnswer struct {
	Keys []NewKeyAnswer `json:"keys" doc:"One for each store, with its secret"`
}

func tillKey(key *shortline.Key) bool { return key.Till() != "" }

// tillKeyRoutes let whoever manages stores manage their till keys. They neither show nor change any other key.
func (s *Server) tillKeyRoutes() []route {
	const scope = shortline.ScopeStoresWrite
	guard := func(next echo.HandlerFunc) echo.HandlerFunc { return s.audited(s.require(scope)(next)) }
	return []route{
		{http.MethodPost, "/v1/till-keys", guard(bare(s.createTillKeys)), operation{
			id: "createTillKeys", tag: "Stores", summary: "Make till keys, one per store", scope: scope,
			description: "A till key can read one store, and report, read and follow its queue. " +
				"Either all keys are made, or none. A `seed` makes retries safe: the same API key, seed and store " +
				"return the same till key, in its current state. Without a seed, every request makes new keys.",
			body: jsonBody(TillKeysRequest{}), answer: NewKeysAnswer{}, status: 201, token: true,
			problems: writeProblems(kindTooLarge, kindMedia, kindBehind, kindTokenLost)}},
		{http.MethodGet, "/v1/till-keys", guard(s.listTillKeys), operation{
			id: "listTillKeys", tag: "Stores", summary: "List the till keys of a store", scope: scope,
			description: "Lists the keys oldest first, without their secrets. " +
				"Expired and revoked keys are included. It also works for a deleted store.",
			params: []*huma.Param{{Name: "store", In: "query", Required: true, Description: "The id of the store",
				Schema: &huma.Schema{Type: huma.TypeString}}, consistencyParam()},
			answer: KeysAnswer{}, token: true,
			problems: []problemKind{kindMalformed, kindInvalid, kindNotReady, kindBehind, kindTokenLost}}},
		{http.MethodPost, "/v1/till-keys/:id/rotate", guard(s.withKey(tillKey, s.rotateKey)), operation{
			id: "rotateTillKey", tag: "Stores", summary: "Rotate a till key", scope: scope,
			description: "Creates a new key for the same store. " +
				"The old key expires after `overlap_s` seconds, unless its own expiry comes first.",
			body: optionalBody(RotateRequest{}), answer: NewKeyAnswer{}, status: 201, token: true,
			problems: writeProblems(kindNotFound, kindTooLarge, kindMedia)}},
		{http.MethodDelete, "/v1/till-keys/:id", guard(s.withKey(tillKey, s.revokeKey)), operation{
			id: "revokeTillKey", tag: "Stores", summary: "Revoke a till key", scope: scope,
			answer: shortline.Key{}, token: true, problems: writeProblems(kindNotFound, kindPrecondition)}},
	}
}

// createTillKeys answers POST /v1/till-keys.
func (s *Server) createTillKeys(c echo.Context) error {
	r := c.Request()
	caller, err := s.bearer(r)
	if err != nil {
		return err
	}
	var in TillKeysRequest
	if _, err := readJSON(c, 256<<10, &in); err != nil {
		return err
	}
	expires, badExpiry := s.keyExpiry(in.ExpiresAt)
	pos, err := s.readAllowed(r, consistencyStrong) // the stores may have come through another node a moment ago
	if err != nil {
		return err
	}
	if err := joinFaults(badExpiry, in.check(pos.state)); err != nil {
		return err
	}
	// The caller's hash keeps a weak seed from giving keys that others can guess.
	seed := slices.Concat(caller.Hash[:], []byte(cmp.Or(in.Seed, rand.Text())))
	var answer NewKeysAnswer
	var write replication.Write
	for _, store := range in.Stores {
		key, secret, err := shortline.NewTillKey(seed, cmp.Or(in.Name, "till"), store, s.now())
		if err != nil {
			return err
		}
		key.ExpiresAt = expires
		if known := pos.state.key(key.ID); known != nil { // a retry
			key = *known
		}
		answer.Keys = append(answer.Keys, NewKeyAnswer{Key: key, Secret: secret})
		write.Items = append(write.Items, replication.Item{Key: &key})
	}
	_, token, err := s.submit(r.Context(), write)
	if err != nil {
		return err
	}
	s.log.Info("till keys created", "keys", len(answer.Keys), "first", answer.Keys[0].ID, "by", caller.ID)
	return s.answer(c, http.StatusCreated, token.String(), answer)
}

// check names every fault of the stores and the seed.
func (in *TillKeysRequest) check(st *state) error {
	var badSeed error
	if n := len(in.Seed); n != 0 && (n < minSeed || n > maxSeed) {
		badSeed = invalid("seed", "has %d bytes; %d to %d random characters are required", n, minSeed, maxSeed)
	}
	if n := len(in.Stores); n < 1 || n > maxTillKeys {
		return joinFaults(badSeed, invalid("stores", "has %d entries; 1 to %d are allowed", n, maxTillKeys))
	}
	faults, seen := []error{badSeed}, make(map[shortline.StoreID]bool, len(in.Stores))
	for i, id := range in.Stores {
		if _, _, ok := st.find(id); !ok {
			faults = append(faults, invalid(fmt.Sprintf("stores[%d]", i), "there is no store %q", clip(string(id))))
		} else if seen[id] {
			faults = append(faults, invalid(fmt.Sprintf("stores[%d]", i), "%s is named twice", id))
		}
		seen[id] = true
	}
	return joinFaults(faults...)
}

// listTillKeys answers GET /v1/till-keys.
func (s *Server) listTillKeys(c echo.Context) error {
	r := c.Request()
	var store shortline.StoreID
	var level consistency
	sent, err := parameters(r.URL.RawQuery, []string{"store", "consistency"}, "", func(name, value string) (err error) {
		if name == "consistency" {
			level, err = parseConsistency(value)
		} else if store, err = shortline.ParseStoreID(value); err != nil {
			err = invalid(name, "%v", err)
		}
		return err
	})
	if err := joinFaults(err, sent.require("store", "the store whose till keys are to be listed")); err != nil {
		return err
	}
	pos, err := s.readAllowed(r, level)
	if err != nil {
		return err
	}
	keys := pos.state.listKeys(func(key *shortline.Key) bool { return key.Till() == store })
	s.cover(&pos)
	return s.answer(c, http.StatusOK, pos.token, KeysAnswer{Keys: keys})
}
