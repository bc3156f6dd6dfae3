package client

import (
	"context"
	"iter"
	"net/url"
	"time"

	"github.com/shortline/shortline"
)

// ListQuery asks for a list of stores, in pages. Zero fields are omitted.
type ListQuery struct {
	Brand string
	Tags  []string // a store must have every one
	// Box is "west,south,east,north" in degrees.
	Box string
	// ChangedSince lists stores that changed then or later. ListAnswer.NextChangedSince has what to send next time.
	ChangedSince time.Time
	// Limit is how many stores a page has at most, up to 1,000.
	Limit  int
	Cursor string // from the previous page, with the same filters
	ReadOptions
}

func (q *ListQuery) values() url.Values {
	v := nonEmpty(map[string]string{"brand": q.Brand, "bbox": q.Box, "cursor": q.Cursor, "limit": unlessZero(q.Limit)})
	if len(q.Tags) > 0 {
		v["tag"] = q.Tags
	}
	if !q.ChangedSince.IsZero() {
		v.Set("changed_since", q.ChangedSince.UTC().Format(time.RFC3339Nano))
	}
	return v
}

// ListAnswer is a page of stores in the order of their ids.
type ListAnswer struct {
	Answer `json:"-"`
	// Stores can be imported again. Store.Normalize takes out what was learned or derived.
	Stores []shortline.Store `json:"stores"`
	// Deleted lists deleted stores. It is set only with ListQuery.ChangedSince.
	Deleted    []shortline.StoreID `json:"deleted"`
	Region     string              `json:"region"`
	AsOf       time.Time           `json:"as_of"`
	NextCursor *string             `json:"next_cursor"` // nil on the last page
	// NextChangedSince of the first page is ListQuery.ChangedSince for the next list.
	NextChangedSince time.Time `json:"next_changed_since"`
}

// List returns one page. It may have fewer stores than asked for, or none, and still not be the last.
func (c *Client) List(ctx context.Context, q ListQuery) (*ListAnswer, error) {
	return ask[ListAnswer](ctx, c, q.get("/v1/stores", q.values()))
}

// ListAll yields the pages from q.Cursor to the last one. It stops at an error. To resume, use the previous page's
// cursor.
func (c *Client) ListAll(ctx context.Context, q ListQuery) iter.Seq2[*ListAnswer, error] {
	return func(yield func(*ListAnswer, error) bool) {
		for {
			page, err := c.List(ctx, q)
			if !yield(page, err) || err != nil || page.NextCursor == nil {
				return
			}
			q.Cursor = *page.NextCursor
		}
	}
}

// Stores yields every store of the list. It fetches 1,000 at a time unless q.Limit is set, and stops at an error.
func (c *Client) Stores(ctx context.Context, q ListQuery) iter.Seq2[shortline.Store, error] {
	if q.Limit == 0 {
		q.Limit = 1000
	}
	return func(yield func(shortline.Store, error) bool) {
		for page, err := range c.ListAll(ctx, q) {
			if err != nil {
				yield(shortline.Store{}, err)
				return
			}
			for _, store := range page.Stores {
				if !yield(store, nil) {
					return
				}
			}
		}
	}
}
