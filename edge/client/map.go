package client

import (
	"context"
	"time"

	"github.com/shortline/shortline"
)

// MapQuery asks for all stores in a box.
type MapQuery struct {
	// Box is "west,south,east,north" in degrees. Empty means the whole Earth.
	Box string
	// Limit is 30,000 if zero, and at most 100,000. That many with long ids need a larger Config.MaxAnswerBytes.
	Limit int
	ReadOptions
}

// MapAnswer has stores in columns: the nth entry of each belongs to the same store. Their order means nothing.
type MapAnswer struct {
	Answer   `json:"-"`
	Region   string              `json:"region"`
	AsOf     time.Time           `json:"as_of"`
	Complete bool                `json:"complete"` // false: there are more stores than the limit, and none is listed
	IDs      []shortline.StoreID `json:"ids"`
	Lat      []float64           `json:"lat"`
	Lng      []float64           `json:"lng"`
	WaitS    []*int              `json:"wait_s"` // nil: closed, or not known
	// Servers of older releases leave these columns out.
	Usual []bool  `json:"usual"` // the wait is based only on what is usual at this hour
	Open  []*bool `json:"open"`  // nil: not known
}

// Map returns the place and the wait of every store in a box.
func (c *Client) Map(ctx context.Context, q MapQuery) (*MapAnswer, error) {
	v := nonEmpty(map[string]string{"bbox": q.Box, "limit": unlessZero(q.Limit)})
	return ask[MapAnswer](ctx, c, q.get("/v1/map", v))
}
