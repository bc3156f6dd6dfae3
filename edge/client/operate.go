package client

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
)

// AdminGet gets a path below /admin/v1/, and stores the decoded response in into.
func (c *Client) AdminGet(ctx context.Context, path string, into any) (Answer, error) {
	answer, _, err := c.do(ctx, call{
		admin: true, method: http.MethodGet, path: "/admin/v1/" + path, repeatable: true,
	}, into)
	return answer, err
}

// AdminPost sends an operator's command to a path below /admin/v1/. It is retried only after a 429, or if the server
// was not reached at all. If no response arrives, the command may still have run. If a rule refuses it, the error is a
// *Problem with that Rule.
func (c *Client) AdminPost(ctx context.Context, path string, body, into any) (Answer, error) {
	text, err := json.Marshal(body)
	if err != nil {
		return Answer{}, fmt.Errorf("%s: %w", path, err)
	}
	answer, _, err := c.do(ctx, call{
		admin: true, method: http.MethodPost, path: "/admin/v1/" + path, body: text, contentType: "application/json",
	}, into)
	return answer, err
}
