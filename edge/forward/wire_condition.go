package forward

import (
	"errors"

	"github.com/shortline/shortline"
	"github.com/shortline/shortline/replication"
)

// wireConditional is a put or a delete with a condition. An older node skips members that it does not know, so the
// write stands inside: that node then finds an empty item and refuses it, instead of writing unconditionally.
type wireConditional struct {
	Match     *wireRevs         `json:"match,omitempty"`
	NoneMatch *wireRevs         `json:"none_match,omitempty"`
	Put       *shortline.Store  `json:"put,omitempty"`
	Delete    shortline.StoreID `json:"delete,omitempty"`
}

type wireRevs struct {
	Any  bool     `json:"any,omitempty"`
	List []uint64 `json:"revs,omitempty"`
}

func encodeConditional(it replication.Item) *wireConditional {
	return &wireConditional{(*wireRevs)(it.If.Match), (*wireRevs)(it.If.NoneMatch), it.Put, it.Delete}
}

func (c *wireConditional) item() (replication.Item, error) {
	if (c.Put == nil) == (c.Delete == "") {
		return replication.Item{}, errors.New("conditional: exactly one of put and delete is required")
	}
	it, err := (&wireItem{Put: c.Put, Delete: c.Delete}).item()
	it.If = &replication.Condition{Match: (*replication.Revs)(c.Match), NoneMatch: (*replication.Revs)(c.NoneMatch)}
	return it, err
}
