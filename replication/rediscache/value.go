package rediscache

import (
	"encoding/json"
	"errors"
	"fmt"
	"strconv"
	"strings"

	"github.com/shortline/shortline"
	"github.com/shortline/shortline/geo"
)

// A value consists of:
//
//  1. the format
//  2. the version: lineage and rev, with 20 decimal digits each
//  3. the kind: 'S' for a store, 'T' for a tombstone
//  4. the owner and a line break
//  5. the store's JSON, or a tombstone's id
//
// The script in Redis compares versions as text, because Lua's numbers are floats. They are decimal because Lua's text
// comparison depends on the locale, and all locales order digits alike. The key contains the format too, so programs
// with different formats do not collide.
const (
	format     = "SL1:"
	keyPrefix  = "sl1:"
	digits     = 20
	versionEnd = len(format) + 2*digits
	kindStore  = 'S'
	kindGone   = 'T'
	// maxValue exceeds the size of any value. A store's JSON is limited, and the rest is short.
	maxValue = shortline.MaxStoreJSON + 1<<10
)

// version orders the values of a key.
type version struct{ lineage, rev uint64 }

// value is what Redis holds of a store; store is nil in a tombstone.
type value struct {
	version
	store *shortline.Store
}

// key uses the cell as a hash tag. So all stores of a cell share a slot, and one MGET can fetch them.
func (c *Cache) key(cell geo.Cell, id shortline.StoreID) string {
	return keyPrefix + string(c.cfg.Deployment) + ":{" + cell.String() + "}:" + string(id)
}

// encodeValue refuses a store that decodeValue would not return unchanged, such as one stored under older rules. Such a
// store is not worth caching.
func encodeValue(owner string, id shortline.StoreID, v value) (string, error) {
	head := fmt.Sprintf("%s%0*d%0*d", format, digits, v.lineage, digits, v.rev)
	if v.store == nil {
		return head + string(kindGone) + owner + "\n" + string(id), nil
	}
	text, err := json.Marshal(v.store)
	if err != nil {
		return "", err
	}
	all := head + string(kindStore) + owner + "\n" + string(text)
	back, err := decodeValue(owner, id, all)
	if err != nil {
		return "", err
	}
	if !back.store.Equal(v.store) {
		return "", errors.New("the store is not in its normal form")
	}
	return all, nil
}

var (
	errFormat = errors.New("not a value of this format")
	errOwner  = errors.New("a value of another deployment or database")
	errID     = errors.New("a value of another store")
)

// decodeValue accepts what encodeValue wrote for this owner and store, and nothing else.
func decodeValue(owner string, id shortline.StoreID, text string) (value, error) {
	var v value
	if len(text) <= versionEnd || len(text) > maxValue || text[:len(format)] != format {
		return v, errFormat
	}
	var err error
	if v.lineage, err = number(text[len(format) : len(format)+digits]); err != nil {
		return v, err
	}
	if v.rev, err = number(text[len(format)+digits : versionEnd]); err != nil {
		return v, err
	}
	kind, rest := text[versionEnd], text[versionEnd+1:]
	who, body, ok := strings.Cut(rest, "\n")
	switch {
	case !ok:
		return v, errFormat
	case who != owner:
		return v, errOwner
	case kind == kindGone && body == string(id):
		return v, nil
	case kind == kindGone:
		return v, errID
	case kind != kindStore:
		return v, errFormat
	}
	store, err := shortline.DecodeStore([]byte(body))
	if err != nil {
		return v, err
	}
	if store.ID != id {
		return v, errID
	}
	if err := store.Validate(); err != nil {
		return v, err
	}
	v.store = &store
	return v, nil
}

func number(text string) (uint64, error) {
	for i := range len(text) {
		if text[i] < '0' || text[i] > '9' { // only digits, without a sign
			return 0, errFormat
		}
	}
	return strconv.ParseUint(text, 10, 64)
}
