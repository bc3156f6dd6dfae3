package main

import (
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/shortline/shortline/edge/client"
	"github.com/shortline/shortline/geo"
)

func newNearbyCommand(a *app) *cobra.Command {
	var query client.NearbyQuery
	var maxWait waitFlag
	var asJSON, watching bool
	cmd := &cobra.Command{
		Use:   "nearby LAT,LNG",
		Short: "which stores are near, and how long are their lines?",
		Long: `Shows the stores nearest to a latitude and longitude, with their lines and
expected waits. Most people wait no longer than the second number.

"usually" marks the usual wait at this hour, if there is no recent report. "too
long" means that the store closes before you would be served. Closed stores have
no line. Times are in the store's time zone.

--watch prints each changed line, and the table again when other stores are
nearest. With --json, each change is one line of JSON.`,
		Example: `  shortline nearby 40.7580,-73.9855
  shortline nearby -33.87,151.21 --radius 2km --open-now --max-wait 10m
  shortline nearby 40.7580,-73.9855 --json | jq '.stores[0]'
  shortline nearby 40.7580,-73.9855 --watch`,
		Args: cobra.RangeArgs(1, 2),
	}
	flags := cmd.Flags()
	flags.StringVar(&query.Radius, "radius", "", "`distance` in metres, or such as 1km or 2mi (default: 5km)")
	flags.IntVar(&query.Limit, "limit", 0, "`number` of stores, 1 to 100 (default: 5)")
	flags.StringVar(&query.Sort, "sort", "", "distance (the default), wait or fastest")
	flags.BoolVar(&query.OpenNow, "open-now", false, "only open stores")
	flags.Var(&maxWait, "max-wait", "longest expected wait, in seconds or such as 10m")
	flags.StringArrayVar(&query.Tags, "tag", nil, "only stores with this `tag`; repeatable")
	flags.StringVar(&query.Brand, "brand", "", "only stores of this `brand`")
	flags.BoolVar(&asJSON, "json", false, "print JSON")
	flags.BoolVar(&watching, "watch", false, "keep printing changes, until Ctrl-C")
	to := newTarget(a, flags, false)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		at, err := geo.ParsePoint(strings.Join(args, ","))
		if err != nil {
			return usagef(cmd, "%w", err)
		}
		if cmd.Flags().Changed("limit") && query.Limit == 0 {
			return usagef(cmd, "--limit 0 asks for nothing; 1 to 100 are possible")
		}
		query.Lat, query.Lng, query.MaxWait = at.Lat, at.Lng, maxWait.value
		if watching &&
			(query.Sort != "" || query.OpenNow || query.MaxWait != nil || len(query.Tags) > 0 || query.Brand != "") {
			return usagef(cmd, "--watch follows the nearest stores, whichever they are: leave --sort, --open-now, "+
				"--max-wait, --tag and --brand out")
		}
		c, err := to.client(nil)
		if err != nil {
			return err
		}
		if watching {
			w := &nearbyWatch{app: a, client: c, query: query, asJSON: asJSON}
			return explainWatch(to, "nearby", w.follow(cmd.Context()))
		}
		answer, err := c.Nearby(cmd.Context(), query)
		if err != nil {
			return fmt.Errorf("nearby: %w", to.explain(err))
		}
		if asJSON {
			return printRaw(a.stdout, answer.Raw)
		}
		return printNearby(a, answer)
	}
	return cmd
}

// waitFlag is a time in seconds or as a duration; nil until it is set.
type waitFlag struct{ value *time.Duration }

func (w *waitFlag) String() string {
	if w.value == nil {
		return ""
	}
	return w.value.String()
}

func (w *waitFlag) Type() string { return "time" }

func (w *waitFlag) Set(s string) error {
	d, err := time.ParseDuration(s)
	if n, numErr := strconv.Atoi(s); numErr == nil && n <= 1e9 {
		d, err = time.Duration(n)*time.Second, nil
	}
	if err != nil || d < 0 {
		return errors.New("must be seconds such as 600, or a time such as 10m")
	}
	w.value = &d
	return nil
}

func printNearby(a *app, answer *client.NearbyAnswer) error {
	if answer.LagS > 5 {
		_, _ = fmt.Fprintf(a.stderr, "note: the region %s is %.0f s behind\n", printable(answer.Region), answer.LagS)
	}
	if len(answer.Stores) == 0 {
		_, err := fmt.Fprintln(a.stderr, "no store fits; try a larger --radius or fewer filters")
		return err
	}
	t := table{head: []string{"NAME", "DISTANCE", "LINE", "WAIT", "OPEN", "UPDATED", "ID"},
		right: []bool{false, true, true, true, false, false, false}}
	for _, s := range answer.Stores {
		line, wait, open, updated := lineCells(&s)
		t.add(s.Name, distance(s.DistanceM), line, wait, open, updated, string(s.ID))
	}
	return t.print(a.stdout, terminalWidth(a.stdout), a.bold)
}

// printRaw writes what the API answered, with a line feed at the end.
func printRaw(w io.Writer, raw []byte) error {
	if n := len(raw); n == 0 || raw[n-1] != '\n' {
		raw = append(raw[:n:n], '\n')
	}
	_, err := w.Write(raw)
	return err
}
