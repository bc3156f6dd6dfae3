package client

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"time"

	"github.com/shortline/shortline"
)

// StoreAnswer is one store, with its state at the time of the response (see NearbyStore).
type StoreAnswer struct {
	Answer `json:"-"`
	shortline.Store
	Open     *bool      `json:"open"`
	OpensAt  *time.Time `json:"opens_at"`
	ClosesAt *time.Time `json:"closes_at"`
}

// Created reports whether PutStore created a new store.
func (a *StoreAnswer) Created() bool { return a.Status == http.StatusCreated }

// Store returns one store. An unknown id is shortline.ErrNotFound.
func (c *Client) Store(ctx context.Context, id shortline.StoreID, o ReadOptions) (*StoreAnswer, error) {
	path, err := storePath(id, "")
	if err != nil {
		return nil, err
	}
	return ask[StoreAnswer](ctx, c, o.get(path, nil))
}

// PutStore creates the store or replaces the whole of it, and returns what is stored now.
func (c *Client) PutStore(ctx context.Context, s shortline.Store) (*StoreAnswer, error) {
	return c.putStore(ctx, s, Condition{})
}

func (c *Client) putStore(ctx context.Context, s shortline.Store, only Condition) (*StoreAnswer, error) {
	path, err := storePath(s.ID, "")
	if err != nil {
		return nil, err
	}
	body, err := json.Marshal(s)
	if err != nil {
		return nil, fmt.Errorf("store %s: %w", s.ID, err)
	}
	return ask[StoreAnswer](ctx, c, call{
		method: http.MethodPut, path: path, body: body, contentType: "application/json",
		repeatable: true, condition: only,
	})
}

// DeleteStore removes the store and its queue. An unknown id is shortline.ErrNotFound, unless the call was retried. In
// that case an earlier attempt most likely deleted the store, and DeleteStore returns nil.
func (c *Client) DeleteStore(ctx context.Context, id shortline.StoreID) error {
	return c.deleteStore(ctx, id, Condition{})
}

func (c *Client) deleteStore(ctx context.Context, id shortline.StoreID, only Condition) error {
	path, err := storePath(id, "")
	if err != nil {
		return err
	}
	ans, attempts, err := c.do(ctx, call{method: http.MethodDelete, path: path, repeatable: true, condition: only}, nil)
	if err != nil && ans.Status == http.StatusNotFound && attempts > 1 {
		return nil
	}
	return err
}

// storePath refuses ids that would lead to another path.
func storePath(id shortline.StoreID, rest string) (string, error) {
	if _, err := shortline.ParseStoreID(string(id)); err != nil {
		return "", err
	}
	return "/v1/stores/" + string(id) + rest, nil
}

// ImportFormat is the media type of an import.
type ImportFormat string

// The formats.
const (
	NDJSON  ImportFormat = "application/x-ndjson"
	CSV     ImportFormat = "text/csv"
	GeoJSON ImportFormat = "application/geo+json"
)

// ImportAnswer tells what became of the rows.
type ImportAnswer struct {
	Answer    `json:"-"`
	Imported  int           `json:"imported"`
	Created   int           `json:"created"`
	Updated   int           `json:"updated"`
	Unchanged int           `json:"unchanged"`
	Rejected  int           `json:"rejected"`
	Errors    []RejectedRow `json:"errors"`
	// ErrorsTruncated is true if Errors does not list every rejected row.
	ErrorsTruncated bool `json:"errors_truncated"`

	Format   string       `json:"format"`   // the format in which the body was read
	Ignored  []string     `json:"ignored"`  // columns or properties that were not read
	IDFrom   []string     `json:"id_from"`  // the fields from which ids were derived, if the rows had none
	Findings []Finding    `json:"findings"` // what looks wrong across rows
	Notes    []ChangedRow `json:"notes"`    // the first rows that were imported with changes or omissions
	Noted    int          `json:"noted"`    // the total number of such rows
}

// Finding is something that several rows of an import have in common, and that looks wrong.
type Finding struct {
	Kind   string `json:"kind"` // such as "no-hours"
	Count  int    `json:"count"`
	Text   string `json:"text"`
	Remedy string `json:"remedy"`
}

// ChangedRow is a row that was imported with changes.
type ChangedRow struct {
	Line  int                    `json:"line"`
	ID    shortline.StoreID      `json:"id"`
	Notes []shortline.FieldError `json:"notes"`
}

// RejectedRow is a row that was skipped.
type RejectedRow struct {
	Line   int                    `json:"line"` // of the body, counted from 1
	ID     string                 `json:"id,omitempty"`
	Errors []shortline.FieldError `json:"errors"`
}

// Import streams stores from body to the server, which commits them as they arrive, 1,000 at a time. It is sent once.
// After an error, some rows may already be stored. Importing them again is safe: they count as unchanged. Import gives
// up if the server neither reads nor responds for Config.Timeout. Time spent waiting for body does not count.
func (c *Client) Import(ctx context.Context, format ImportFormat, body io.Reader) (*ImportAnswer, error) {
	return c.importCall(ctx, call{stream: body, contentType: string(format)})
}

// ImportBytes imports data from memory, and retries like any other safe call. If an attempt's response was lost, the
// rows that it wrote count as unchanged. The caller must not change body afterwards.
func (c *Client) ImportBytes(ctx context.Context, format ImportFormat, body []byte) (*ImportAnswer, error) {
	return c.importCall(ctx, call{body: body, contentType: string(format), repeatable: true})
}

func (c *Client) importCall(ctx context.Context, cl call) (*ImportAnswer, error) {
	cl.method, cl.path = http.MethodPost, "/v1/stores:import"
	return ask[ImportAnswer](ctx, c, cl)
}

// Healthy returns nil when the server can serve reads.
func (c *Client) Healthy(ctx context.Context) error {
	_, _, err := c.do(ctx, call{method: http.MethodGet, path: "/healthz", repeatable: true}, nil)
	return err
}
