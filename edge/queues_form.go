package edge

import (
	"bytes"
	"encoding/json"
	"io"
	"math"
	"strings"

	"github.com/danielgtaylor/huma/v2"
	"github.com/labstack/echo/v4"
)

var formFields = []string{"length", "delta", "wait_s", "closed_until", "observed_at", "key"}

// acceptForm turns a report that is posted as a form into the same report as JSON. Other requests pass unchanged.
func acceptForm(next echo.HandlerFunc) echo.HandlerFunc {
	return func(c echo.Context) error {
		r := c.Request()
		if mediaType(r) != echo.MIMEApplicationForm {
			return next(c)
		}
		body, err := readText(c, maxQueueBody)
		if err != nil {
			return err
		}
		if form := strings.TrimSpace(string(body)); form[0] != '{' { // curl -d labels JSON as a form too
			var key string
			if body, key, err = formAsJSON(form); err != nil {
				return err
			}
			if key != "" && r.Header.Get("Authorization") == "" {
				r.Header.Set("Authorization", "Bearer "+key)
			}
		}
		r.Header.Set("Content-Type", echo.MIMEApplicationJSON)
		r.Header.Del("Content-Encoding")
		r.Body = io.NopCloser(bytes.NewReader(body))
		return next(c)
	}
}

// formAsJSON returns the QueueBody that a form stands for, and its API key. Devices forget to escape a plus, which
// then arrives as a blank: it is understood in "delta=+1" and in a time zone.
func formAsJSON(form string) (body []byte, key string, err error) {
	members := map[string]any{}
	_, err = parameters(form, formFields, "", func(name, value string) (err error) {
		switch value = strings.TrimSpace(value); {
		case value == "": // a field left blank
		case name == "key":
			key = value
		case name == "closed_until" || name == "observed_at":
			members[name] = strings.ReplaceAll(value, " ", "+")
		case name == "length" && value == "null":
			members[name] = nil
		default:
			members[name], err = parseWhole(name, value, math.MinInt, math.MaxInt) // the update checks the range
		}
		return err
	})
	if err != nil {
		return nil, "", err
	}
	body, err = json.Marshal(members)
	return body, key, err
}

// queueRequestBody describes one report as JSON and as a form.
func queueRequestBody() *huma.RequestBody {
	body, form := jsonBody(QueueBody{}), bodySchema(QueueBody{})
	form.Properties["key"] = &huma.Schema{Type: huma.TypeString,
		Description: "The API key, for devices that cannot send an Authorization header"}
	body.Content[echo.MIMEApplicationForm] = &huma.MediaType{Schema: form}
	return body
}
