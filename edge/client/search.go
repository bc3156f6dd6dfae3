package client

import (
	"context"

	"github.com/shortline/shortline"
)

// SearchQuery asks for stores by their name or address.
type SearchQuery struct {
	// Text has prefixes of words in the name, brand, street, postcode or city. Case and accents do not matter.
	Text  string
	Near  *Place // breaks ties in favour of nearer stores; may be nil
	Limit int    // zero leaves it to the server
	ReadOptions
}

// Place is a point in WGS 84 degrees.
type Place struct{ Lat, Lng float64 }

// SearchAnswer has the stores that match, the best first.
type SearchAnswer struct {
	Answer `json:"-"`
	Stores []FoundStore `json:"stores"`
}

// FoundStore is one store of a SearchAnswer.
type FoundStore struct {
	ID        shortline.StoreID  `json:"id"`
	Name      string             `json:"name"`
	Address   *shortline.Address `json:"address,omitempty"`
	Lat       float64            `json:"lat"`
	Lng       float64            `json:"lng"`
	DistanceM float64            `json:"distance_m,omitempty"` // from SearchQuery.Near
}

// Search finds stores by their name or address.
func (c *Client) Search(ctx context.Context, q SearchQuery) (*SearchAnswer, error) {
	v := nonEmpty(map[string]string{"q": q.Text, "limit": unlessZero(q.Limit)})
	if q.Near != nil {
		v.Set("lat", decimal(q.Near.Lat))
		v.Set("lng", decimal(q.Near.Lng))
	}
	return ask[SearchAnswer](ctx, c, q.get("/v1/search", v))
}
