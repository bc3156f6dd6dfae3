package edge

import (
	"cmp"
	"slices"

	"github.com/shortline/shortline"
)

// key returns an API key, revoked ones too, or nil. It takes no lock. The caller must not change the key.
func (s *state) key(id shortline.KeyID) *shortline.Key {
	found, _ := s.keys.Load(id)
	key, _ := found.(*shortline.Key)
	return key
}

// LoadKeys adds the API keys. It implements replication.View.
func (s *state) LoadKeys(keys []shortline.Key) {
	for _, key := range keys {
		s.putKey(key)
	}
}

// putKey keeps a key if its rev is newer. The cost must not grow with the number of keys: every till has one, and
// each key in use changes once an hour.
func (s *state) putKey(key shortline.Key) {
	if old := s.key(key.ID); old == nil || old.Rev < key.Rev {
		s.keys.Store(key.ID, &key)
	}
}

// listKeys returns the keys that pass the filter, oldest first.
func (s *state) listKeys(visible keyFilter) []shortline.Key {
	keys := []shortline.Key{}
	for _, found := range s.keys.Range {
		if key := found.(*shortline.Key); visible(key) {
			keys = append(keys, *key)
		}
	}
	slices.SortFunc(keys, func(a, b shortline.Key) int {
		return cmp.Or(a.CreatedAt.Compare(b.CreatedAt), cmp.Compare(a.ID, b.ID))
	})
	return keys
}
