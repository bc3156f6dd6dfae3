package main

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"golang.org/x/sync/errgroup"

	"github.com/shortline/shortline"
	"github.com/shortline/shortline/edge/client"
)

func newQueueCommand(a *app) *cobra.Command {
	cmd := &cobra.Command{Use: "queue", Short: "write, read and follow the lines of stores"}
	cmd.AddCommand(newQueueSetCommand(a), newQueueReportCommand(a), newQueueGetCommand(a), newQueueWatchCommand(a))
	return cmd
}

func newQueueSetCommand(a *app) *cobra.Command {
	var delta int
	var observed, key string
	var asJSON bool
	cmd := &cobra.Command{
		Use:   "set ID PEOPLE|WAIT|unknown|closed|open",
		Short: "report a store's line",
		Long: `Reports a store's line: the number of people, or the wait if nobody counts them.
--delta changes the number instead.

"unknown" withdraws the last report. "closed" overrides the opening hours for
the rest of today, or for the given time. "open" ends that.

The command fails if the stored report is newer than this one.`,
		Example: `  shortline queue set 1001-100019 7
  shortline queue set 1001-100019 --delta -1
  shortline queue set 1001-100019 15m
  shortline queue set 1001-100019 closed
  shortline queue set 1001-100019 closed 90m`,
		Args: cobra.RangeArgs(1, 3),
	}
	flags := cmd.Flags()
	flags.IntVar(&delta, "delta", 0, "change the length by this `number`")
	flags.StringVar(&observed, "observed-at", "", "RFC 3339 `time` of the observation (default: now)")
	flags.StringVar(&key, "idempotency-key", "", "`text` that makes retries count once (default: random)")
	flags.BoolVar(&asJSON, "json", false, "print JSON")
	to := newTarget(a, flags, true)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		update, err := parseReport(args, cmd.Flags().Changed("delta"), delta, observed, time.Now())
		if err != nil {
			return usagef(cmd, "%w", err)
		}
		c, err := to.client(nil)
		if err != nil {
			return err
		}
		var answer *client.SetQueueAnswer
		if o := (client.WriteOptions{IdempotencyKey: key}); update.closedToday {
			answer, err = c.CloseToday(cmd.Context(), update.ID, o)
		} else {
			answer, err = c.SetQueue(cmd.Context(), update.QueueUpdate, o)
		}
		if err != nil {
			return fmt.Errorf("queue set %s: %w", update.ID, to.explain(err))
		}
		if asJSON {
			err = printRaw(a.stdout, answer.Raw)
		} else {
			_, err = fmt.Fprintln(a.stdout,
				queueLine(answer.Queue, openingOf(cmd.Context(), c, &answer.Queue))+clampedNote(answer.Clamped))
		}
		if err == nil && !answer.Applied {
			err = fmt.Errorf("queue set %s: not applied: %s", update.ID, answer.Reason)
		}
		return err
	}
	return cmd
}

func clampedNote(clamped bool) string {
	if clamped {
		return fmt.Sprintf(" (brought back into 0 to %d)", shortline.MaxQueueLength)
	}
	return ""
}

// reportKinds lists what may follow the ID of queue set.
const reportKinds = "a number of people such as 7, a wait such as 15m, unknown, closed or open"

// lineReport holds the arguments of queue set: an update, or that the store is closed for the rest of its day.
type lineReport struct {
	shortline.QueueUpdate
	closedToday bool
}

// parseReport reads the arguments of queue set.
func parseReport(args []string, withDelta bool, delta int, observed string, now time.Time) (lineReport, error) {
	r := lineReport{QueueUpdate: shortline.QueueUpdate{ID: shortline.StoreID(strings.TrimSpace(args[0]))}}
	if observed != "" {
		at, err := time.Parse(time.RFC3339, observed)
		if err != nil {
			return r, fmt.Errorf("--observed-at %q is not a time such as 2026-11-23T09:00:00Z", observed)
		}
		r.ObservedAt = at
	}
	switch {
	case withDelta && len(args) > 1:
		return r, errors.New("give either a report or --delta, not both")
	case withDelta:
		r.Delta = &delta
	case len(args) == 1:
		return r, fmt.Errorf("say how the line is after the ID: %s; or --delta N", reportKinds)
	default:
		if err := r.say(strings.TrimSpace(args[1]), args[2:], now); err != nil {
			return r, err
		}
	}
	if r.closedToday {
		_, err := shortline.ParseStoreID(string(r.ID))
		return r, err
	}
	return r, r.Validate()
}

// say parses the arguments after the ID.
func (r *lineReport) say(what string, rest []string, now time.Time) error {
	if len(rest) > 0 && what != "closed" {
		return fmt.Errorf("%q is one thing too many; a time may follow closed alone", rest[0])
	}
	switch what {
	case "unknown":
		r.Withdraw = true
		return nil
	case "none":
		return errors.New("none can mean two things: give 0 if nobody waits, or unknown to take the last report back")
	case "open":
		r.ClosedUntil = new(time.Unix(0, 0).UTC()) // a time that has passed
		return nil
	case "closed":
		if !r.ObservedAt.IsZero() {
			return errors.New("--observed-at says when a line was seen; leave it out with closed")
		}
		if len(rest) == 0 {
			r.closedToday = true
			return nil
		}
		at, err := time.Parse(time.RFC3339, rest[0])
		if d, isDuration := time.ParseDuration(rest[0]); isDuration == nil && d > 0 {
			at, err = now.Add(d).Truncate(time.Second), nil
		}
		if err != nil {
			return fmt.Errorf("closed %q: give how long, such as 90m or 48h, "+
				"or a time such as 2026-12-24T09:00:00+01:00; with neither it is for today", rest[0])
		}
		r.ClosedUntil = &at
		return nil
	}
	if n, err := strconv.Atoi(what); err == nil {
		if n < 0 || what[0] == '+' {
			return fmt.Errorf("the length %s is no number of people; to change the line by it, use --delta %s",
				what, what)
		}
		r.Length = &n
		return nil
	}
	if d, err := time.ParseDuration(what); err == nil && d >= 0 {
		r.WaitS = new(int(min(d, time.Duration(1<<31)*time.Second) / time.Second))
		return nil
	}
	return fmt.Errorf("%q says nothing of a line: give %s", what, reportKinds)
}

func newQueueGetCommand(a *app) *cobra.Command {
	var asJSON bool
	cmd := &cobra.Command{Use: "get ID", Short: "how long is the line?", Args: cobra.ExactArgs(1)}
	cmd.Flags().BoolVar(&asJSON, "json", false, "print JSON")
	to := newTarget(a, cmd.Flags(), false)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		ids, err := parseIDs(args)
		if err != nil {
			return usagef(cmd, "%w", err)
		}
		c, err := to.client(nil)
		if err != nil {
			return err
		}
		answer, err := c.Queue(cmd.Context(), ids[0], client.ReadOptions{})
		if err != nil {
			return fmt.Errorf("queue get %s: %w", ids[0], to.explain(err))
		}
		if asJSON {
			return printRaw(a.stdout, answer.Raw)
		}
		_, err = fmt.Fprintln(a.stdout, queueLine(answer.Queue, openingOf(cmd.Context(), c, &answer.Queue)))
		return err
	}
	return cmd
}

// parseIDs checks ids before anything is sent.
func parseIDs(args []string) ([]shortline.StoreID, error) {
	ids := make([]shortline.StoreID, len(args))
	for i, arg := range args {
		id, err := shortline.ParseStoreID(strings.TrimSpace(arg))
		if err != nil {
			return nil, fmt.Errorf("%q is no store: %w", arg, err)
		}
		ids[i] = id
	}
	return ids, nil
}

// watchAtOnce bounds how many stores a watch asks for at a time.
const watchAtOnce = 8

func newQueueWatchCommand(a *app) *cobra.Command {
	var interval time.Duration
	var asJSON bool
	cmd := &cobra.Command{
		Use:   "watch ID...",
		Short: "follow lines: print one whenever it changes, until Ctrl-C",
		Long: `Prints the lines of stores, and prints a line again when it changes: after a
report, as a report ages, and when the store opens or closes. With --json, each
change is one line of JSON.

Changes come over a WebSocket. If the region fails, the next one takes over. The
command polls instead if you give --interval, or if an old service or a proxy
allows no WebSocket.`,
		Args: cobra.MinimumNArgs(1),
	}
	cmd.Flags().DurationVar(&interval, "interval", time.Second,
		"if given, poll this often instead of using the live stream")
	cmd.Flags().BoolVar(&asJSON, "json", false, "print JSON")
	to := newTarget(a, cmd.Flags(), false)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		ids, err := parseIDs(args)
		if err != nil {
			return usagef(cmd, "%w", err)
		}
		if interval <= 0 {
			return usagef(cmd, "--interval must be greater than 0")
		}
		c, err := to.client(nil)
		if err != nil {
			return err
		}
		w := &watch{client: c, ids: ids, asJSON: asJSON, stdout: a.stdout, stderr: a.stderr,
			last: make([]client.Queue, len(ids)), olderSince: map[int]time.Time{}}
		if !cmd.Flags().Changed("interval") {
			if err = w.follow(cmd.Context()); !noLive(err) {
				return explainWatch(to, "queue watch", err)
			}
		}
		return explainWatch(to, "queue watch", w.run(cmd.Context(), interval))
	}
	return cmd
}

// watch follows queues and prints those that changed.
type watch struct {
	client         *client.Client
	ids            []shortline.StoreID
	asJSON         bool
	stdout, stderr io.Writer
	last           []client.Queue    // as printed, by index of ids
	seen           bool              // the first round is done
	lost           bool              // the service did not answer the last time
	olderSince     map[int]time.Time // since when the answers are older than last, by index of ids
}

// watchHoldBack is how long a watch that polls ignores older reports, as client.Live does after a move.
const watchHoldBack = 10 * time.Second

// holdsBack tells whether q is older than what was printed. It then comes from a lagging node. If that lasts, the newer
// report was lost in a failover, and q counts.
func (w *watch) holdsBack(i int, q client.Queue) bool {
	if q.Reported() && q.UpdatedAt.Before(w.last[i].UpdatedAt) {
		w.olderSince[i] = cmp.Or(w.olderSince[i], time.Now())
		if time.Since(w.olderSince[i]) < watchHoldBack {
			return true
		}
	}
	delete(w.olderSince, i)
	return false
}

// run polls until ctx ends, and then returns nil. A failure in the first round is an error. Later, a temporary failure
// is reported once, and the watch continues.
func (w *watch) run(ctx context.Context, interval time.Duration) error {
	for {
		err := w.round(ctx)
		switch {
		case ctx.Err() != nil:
			return nil
		case err == nil:
			if w.lost {
				_, _ = fmt.Fprintln(w.stderr, "the service answers again")
			}
			w.seen, w.lost = true, false
		case !w.seen || isFinal(err):
			return err
		case !w.lost:
			w.lost = true
			_, _ = fmt.Fprintf(w.stderr, "%v; trying on\n", err)
		}
		wait := interval - interval/10
		if p, ok := errors.AsType[*client.Problem](err); ok {
			wait = max(wait, p.RetryAfter)
		}
		pause := time.NewTimer(wait + rand.N(interval/5+1)) // jitter spreads the watchers
		select {
		case <-ctx.Done():
			pause.Stop()
			return nil
		case <-pause.C:
		}
	}
}

// isFinal reports whether a retry is useless.
func isFinal(err error) bool {
	var p *client.Problem
	return errors.As(err, &p) && p.Status < 500 && p.Status != 429 || errors.Is(err, errOutput)
}

// errOutput says that nobody reads what is printed.
var errOutput = errors.New("cannot write to stdout")

// round asks for every queue once, several at a time, and prints what changed in the order of the ids.
func (w *watch) round(ctx context.Context) error {
	answers := make([]*client.QueueAnswer, len(w.ids))
	g, groupCtx := errgroup.WithContext(ctx)
	g.SetLimit(watchAtOnce)
	for i, id := range w.ids {
		g.Go(func() error {
			var err error
			if answers[i], err = w.client.Queue(groupCtx, id,
				client.ReadOptions{Consistency: client.Eventual}); err != nil {
				return fmt.Errorf("%s: %w", id, err)
			}
			return nil
		})
	}
	if err := g.Wait(); err != nil {
		return err
	}
	for i, answer := range answers {
		q := answer.Queue
		q.AgeS = 0                        // it changes all the time
		if !w.asJSON && q.WaitHighS > 0 { // so do the seconds of a wait, which are not printed
			q.WaitS, q.WaitLowS, q.WaitHighS = wholeMinutes(q.WaitS), 0, wholeMinutes(q.WaitHighS)
		}
		if w.holdsBack(i, q) || w.seen && q == w.last[i] {
			continue
		}
		w.last[i] = q
		if err := w.print(ctx, answer); err != nil {
			return fmt.Errorf("%w: %w", errOutput, err)
		}
	}
	return nil
}

func (w *watch) print(ctx context.Context, answer *client.QueueAnswer) error {
	if w.asJSON {
		var line bytes.Buffer
		if err := json.Compact(&line, answer.Raw); err != nil {
			return err
		}
		return printRaw(w.stdout, line.Bytes())
	}
	_, err := fmt.Fprintln(w.stdout, queueLine(answer.Queue, openingOf(ctx, w.client, &answer.Queue)))
	return err
}
