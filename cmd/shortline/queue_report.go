package main

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	mathrand "math/rand/v2"
	"net/http"
	"time"

	"github.com/spf13/cobra"

	"github.com/shortline/shortline"
	"github.com/shortline/shortline/edge/client"
)

const (
	reportBacklog = 100_000          // lines that wait in memory; beyond it the input is not read
	reportBatch   = 1000             // lines in one request, the limit of the API
	reportGrace   = 10 * time.Second // for sending the backlog after a signal
)

func newQueueReportCommand(a *app) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "report -",
		Short: "report what a machine writes to standard input, line by line",
		Long: `Reads reports from standard input for as long as they come, and sends each once,
in order. Blanks, tabs, commas or semicolons separate the fields:

  shop-1 7                        7 people wait
  shop-1 +1                       one more; -1 is one fewer
  shop-1 15m                      the wait, where nobody counts heads
  shop-1 unknown                  takes the last report back
  shop-1 7 2026-11-23T09:00:00Z   seen at that time; Unix seconds work too
  queues/shop-1 7                 an MQTT topic: its last part is the id
  {"id":"shop-1","length":7}      JSON, also with delta, wait_s, observed_at

While the service cannot be reached, up to 100,000 lines wait in memory with the
time at which they were read. Then reading pauses. A bad line is named and
skipped, and the exit code is 1 in the end.`,
		Example: `  mosquitto_sub -t 'queues/+' -v -R -q 2 | shortline queue report -
  tail -n 0 -F turnstile.log | shortline queue report -`,
		Args: cobra.MaximumNArgs(1),
	}
	to := newTarget(a, cmd.Flags(), true)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if len(args) == 0 || args[0] != "-" {
			return usagef(cmd, "give - to read standard input; for a file: shortline queue report - < FILE")
		}
		c, err := to.client(func(cfg *client.Config) { cfg.Attempts = 1 }) // the reporter retries
		if err != nil {
			return err
		}
		r := &reporter{client: c, stderr: a.stderr, grace: reportGrace}
		err = r.run(cmd.Context(), a.stdin)
		_, _ = fmt.Fprintf(a.stdout, "reported %d, skipped %d\n", r.reported, r.skipped)
		switch {
		case err != nil:
			return fmt.Errorf("queue report: %w; %s", to.explain(err), r.rest())
		case r.skipped > 0:
			return errors.New("queue report: some lines were skipped; they are named above")
		}
		return nil
	}
	return cmd
}

// reporter sends lines in batches. One batch is under way at a time, which keeps the order. A batch is retried
// unchanged under one idempotency key, so it counts once.
type reporter struct {
	client *client.Client
	stderr io.Writer
	grace  time.Duration
	clock  serviceClock

	reported, skipped int64
	done, sent        int64 // the last line that was answered, and the last that may have arrived
}

// run reports until the input ends. When ctx ends it stops reading, and sends the backlog within the grace period.
func (r *reporter) run(ctx context.Context, in io.Reader) error {
	ctx, stopReading := context.WithCancel(ctx)
	defer stopReading()
	sending, stopSending := context.WithCancel(context.WithoutCancel(ctx))
	defer stopSending()
	defer context.AfterFunc(ctx, func() { time.AfterFunc(r.grace, stopSending) })()

	lines, ended := make(chan *inputLine, reportBacklog), make(chan error, 1)
	go func() { ended <- readLines(ctx, in, lines) }() // not joined: a read of standard input cannot be cancelled
	var end error
	for open := true; open || len(lines) > 0; {
		select {
		case first := <-lines:
			batch := []*inputLine{first}
			for len(lines) > 0 && len(batch) < reportBatch {
				batch = append(batch, <-lines)
			}
			if err := r.send(sending, batch); err != nil {
				return err
			}
		case end = <-ended:
			open = false
		case <-ctx.Done():
			open, end = false, ctx.Err()
		}
	}
	return end
}

// send reports a batch, and names the lines that do not count.
func (r *reporter) send(ctx context.Context, batch []*inputLine) error {
	if err := r.retry(ctx, func() error { return r.clock.sync(ctx, r.client) }); err != nil {
		return err
	}
	var updates []shortline.QueueUpdate
	var good []*inputLine
	for _, line := range batch {
		if line.fault != nil {
			r.skip(line, line.fault.Error())
			continue
		}
		if line.update.ObservedAt.IsZero() {
			line.update.ObservedAt = r.clock.stamp(line.read)
		}
		updates, good = append(updates, line.update), append(good, line)
	}
	last := batch[len(batch)-1].number
	if len(updates) > 0 {
		once := client.WriteOptions{IdempotencyKey: rand.Text()}
		err := r.retry(ctx, func() error {
			answer, err := r.client.SetQueues(ctx, updates, once)
			if err == nil {
				r.count(good, answer.Results)
			} else if !refusedForGood(err) {
				r.sent = last
			}
			return err
		})
		if err != nil {
			return err
		}
	}
	r.done = last
	return nil
}

func (r *reporter) count(lines []*inputLine, results []client.QueuesResult) {
	for i, result := range results {
		switch {
		case result.Error != nil:
			r.skip(lines[i], result.Error.Error())
		case !result.Applied:
			r.skip(lines[i], "not applied: "+result.Reason)
		default:
			r.reported++
		}
	}
}

func (r *reporter) skip(line *inputLine, why string) {
	r.skipped++
	_, _ = fmt.Fprintf(r.stderr, "line %d: %s\n", line.number, printable(why))
}

// rest says which lines were not reported when a run ended early.
func (r *reporter) rest() string {
	if r.sent > r.done {
		return fmt.Sprintf("lines %d to %d may have arrived, later ones were not sent", r.done+1, r.sent)
	}
	return fmt.Sprintf("nothing was reported from line %d on", r.done+1)
}

// retry repeats call until it works, the service refuses it, or ctx ends. It tells of an outage once.
func (r *reporter) retry(ctx context.Context, call func() error) error {
	for attempt := 0; ; attempt++ {
		err := call()
		if err == nil && attempt > 0 {
			_, _ = fmt.Fprintln(r.stderr, "the service answers again")
		}
		if err == nil || refusedForGood(err) || ctx.Err() != nil {
			return err
		}
		if attempt == 0 {
			_, _ = fmt.Fprintf(r.stderr, "%s; keeping the lines and retrying\n", printable(err.Error()))
		}
		wait := 50 * time.Millisecond << min(attempt, 6)
		if p, ok := errors.AsType[*client.Problem](err); ok {
			wait = max(wait, min(p.RetryAfter, time.Minute))
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(wait + mathrand.N(wait/2)):
		}
	}
}

// refusedForGood tells whether a node refused a request in a way that no retry mends. A proxy's refusal does not
// count: some answer 404 while the node behind them restarts. Nor does a body that was cut off on its way.
func refusedForGood(err error) bool {
	p, ok := errors.AsType[*client.Problem](err)
	return ok && p.Region != "" && isFinal(err) && (p.Status != http.StatusBadRequest || len(p.Errors) > 0)
}
