package main

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/shortline/shortline"
	"github.com/shortline/shortline/edge/client"
)

// queueLine describes a store's queue in one line. An old report shows its age, an unknown wait never looks short, and
// a closed store has no line.
func queueLine(q client.Queue, o client.Opening) string {
	report := "no report"
	if q.Reported() {
		report = "last report " + ago(seconds(q.AgeS))
	}
	var said string
	switch {
	case o.Open != nil && !*o.Open:
		said = "closed" + opensText(o.OpensAt)
	case q.ClosedUntil.After(time.Now()):
		said = "closed until " + shopTime(q.ClosedUntil, time.Now())
	case !q.Known():
		said = "not known, " + report
	case q.ClosesFirst:
		said = "closes before you would be served, " + report
	case q.Basis == client.BasisUsual:
		said = "usually " + strings.TrimPrefix(waitText(q.WaitS, q.WaitHighS), "wait ") + " at this hour, " + report
	case q.ReportedWaitS > 0:
		said = fmt.Sprintf("%s, updated %s", waitText(q.WaitS, q.WaitHighS), ago(seconds(q.AgeS)))
	case q.AgeS < oldAfter:
		said = fmt.Sprintf("%d in line, %s, updated %s", q.Length, waitText(q.WaitS, q.WaitHighS), ago(seconds(q.AgeS)))
	default:
		said = fmt.Sprintf("%s, %d in line %s", waitText(q.WaitS, q.WaitHighS), q.Length, ago(seconds(q.AgeS)))
	}
	return printable(fmt.Sprintf("%s: %s", q.ID, said))
}

// oldAfter is the age, in seconds, at which a report counts as old. For an old report, the expected wait comes first.
const oldAfter = 90

func waitText(waitS, highS int) string {
	if highS <= 0 {
		return "no wait"
	}
	return "wait " + waitRange(waitS, highS)
}

func opensText(at *time.Time) string {
	if at == nil {
		return ""
	}
	return ", opens " + shopTime(*at, time.Now())
}

// shopTime formats a near time in its own zone, which is the store's.
func shopTime(at, now time.Time) string {
	now = now.In(at.Location())
	year, month, day := now.Date()
	midnight := func(days int) time.Time { return time.Date(year, month, day+days, 0, 0, 0, 0, at.Location()) }
	switch {
	case at.Before(midnight(1)):
		return at.Format("15:04")
	case at.Before(midnight(2)):
		return at.Format("tomorrow 15:04")
	case at.Before(midnight(7)):
		return at.Format("Mon 15:04")
	}
	return at.Format("2 Jan 15:04")
}

// openingOf asks whether the store is open, if its queue has no known wait. It returns the zero value on an error.
func openingOf(ctx context.Context, c *client.Client, q *client.Queue) client.Opening {
	if q.Known() {
		return client.Opening{}
	}
	s, err := c.Store(ctx, q.ID, client.ReadOptions{Consistency: client.Eventual})
	if err != nil {
		return client.Opening{}
	}
	return client.Opening{Open: s.Open, OpensAt: s.OpensAt, ClosesAt: s.ClosesAt}
}

// printQueueJSON writes a line as the API has it in live messages.
func printQueueJSON(w io.Writer, q client.Queue, o client.Opening) error {
	v := struct {
		ID            shortline.StoreID `json:"id"`
		Length        *int              `json:"length"`
		WaitS         *int              `json:"wait_s"`
		WaitLowS      *int              `json:"wait_low_s"`
		WaitHighS     *int              `json:"wait_high_s"`
		Basis         client.Basis      `json:"basis"`
		ClosesFirst   bool              `json:"closes_first,omitempty"`
		UpdatedAt     *time.Time        `json:"updated_at"`
		AgeS          *float64          `json:"age_s"`
		ReportedWaitS int               `json:"reported_wait_s,omitempty"`
		client.Opening
	}{ID: q.ID, Basis: q.Basis, ClosesFirst: q.ClosesFirst, ReportedWaitS: q.ReportedWaitS, Opening: o}
	if q.Reported() {
		v.Length, v.UpdatedAt, v.AgeS = &q.Length, &q.UpdatedAt, &q.AgeS
	}
	if q.Known() {
		v.WaitS, v.WaitLowS, v.WaitHighS = &q.WaitS, &q.WaitLowS, &q.WaitHighS
	}
	text, err := json.Marshal(v)
	if err != nil {
		return err
	}
	return printRaw(w, text)
}

// lineCells returns the columns LINE, WAIT, OPEN and UPDATED of the nearby table.
func lineCells(s *client.NearbyStore) (line, wait, open, updated string) {
	line, wait, open, updated = "-", "not known", openText(s.Open), "never"
	if s.LastReport != nil {
		updated = ago(seconds(s.LastReport.AgeS))
	}
	q := s.Queue
	if q != nil {
		updated = ago(seconds(q.AgeS))
	}
	if s.Open != nil && !*s.Open {
		return line, "-", open + opensText(s.OpensAt), updated
	}
	if q == nil {
		return line, wait, open, updated
	}
	if q.Basis != client.BasisUsual && q.ReportedWaitS == 0 {
		line = fmt.Sprint(q.Length)
	}
	switch {
	case q.ClosesFirst:
		wait = "too long"
		if s.ClosesAt != nil {
			open = "until " + shopTime(*s.ClosesAt, time.Now())
		}
	case q.Basis == client.BasisUsual:
		wait = "usually " + waitRange(q.WaitS, q.WaitHighS)
	default:
		wait = waitRange(q.WaitS, q.WaitHighS)
	}
	return line, wait, open, updated
}

func openText(open *bool) string {
	switch {
	case open == nil:
		return "?"
	case *open:
		return "yes"
	}
	return "no"
}
