package main

import (
	"bufio"
	"bytes"
	"context"
	"crypto/rand"
	"encoding/csv"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"math"
	"net/http"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/gobwas/ws"
	"github.com/gobwas/ws/wsutil"
	"golang.org/x/sync/errgroup"
)

// till simulates one till page.
type till struct {
	store, key string
	sent, seen atomic.Int64 // the length that it has reported, and the one that came back live
}

// tillTally is what the tills did.
type tillTally struct {
	Reports int
	P99     time.Duration
}

// runTills is the process "bench tills". Its tills report until a line comes on stdin; it answers with a tillTally.
// A refused report, a lost connection or a missing live update is an error.
func runTills(ctx context.Context, args []string, stdout io.Writer) error {
	f := flag.NewFlagSet("tills", flag.ContinueOnError)
	api := f.String("api", "", "base URL of the node")
	keys := f.String("keys", "", "file of keys create --each-store")
	period := f.Duration("period", time.Minute, "how often each till reports")
	if err := f.Parse(args); err != nil {
		return err
	}
	tills, err := readTills(*keys)
	if err != nil {
		return err
	}
	ctx, fail := context.WithCancelCause(ctx)
	var following sync.WaitGroup
	defer following.Wait()
	defer fail(nil)
	dialing := make(chan struct{}, 64)
	for _, t := range tills {
		dialing <- struct{}{}
		following.Go(func() { fail(t.follow(ctx, *api, func() { <-dialing })) })
	}
	if err := awaitTills(ctx, tills); err != nil {
		return err
	}
	_, _ = fmt.Fprintln(stdout, "ready")

	reporting, stop := context.WithCancel(ctx)
	var tally tillTally
	var reports errgroup.Group
	reports.Go(func() (err error) {
		tally, err = reportInTurn(reporting, *api, tills, *period)
		return err
	})
	bufio.NewScanner(os.Stdin).Scan()
	stop()
	if err := errors.Join(reports.Wait(), awaitTills(ctx, tills)); err != nil {
		return err
	}
	if err := json.NewEncoder(stdout).Encode(tally); err != nil {
		return err
	}
	<-ctx.Done() // an exit could overtake the answer
	return nil
}

func readTills(file string) ([]*till, error) {
	text, err := os.ReadFile(file)
	if err != nil {
		return nil, err
	}
	rows, err := csv.NewReader(bytes.NewReader(text)).ReadAll()
	if err != nil {
		return nil, err
	}
	var tills []*till
	for _, row := range rows[1:] {
		t := &till{store: row[0], key: row[3]}
		t.seen.Store(-1)
		tills = append(tills, t)
	}
	return tills, nil
}

// awaitTills waits until every till has seen the length that it reported.
func awaitTills(ctx context.Context, tills []*till) error {
	ctx, cancel := context.WithTimeoutCause(ctx, 30*time.Second, errors.New("a till has not seen its length live"))
	defer cancel()
	behind := func(t *till) bool { return t.seen.Load() != t.sent.Load() }
	for ctx.Err() == nil && slices.ContainsFunc(tills, behind) {
		time.Sleep(10 * time.Millisecond)
	}
	return context.Cause(ctx)
}

// follow keeps t.seen up to date until the connection or ctx ends.
func (t *till) follow(ctx context.Context, api string, dialed func()) error {
	dialer := ws.Dialer{Protocols: []string{"shortline", "key." + t.key}, Timeout: 30 * time.Second}
	conn, early, _, err := dialer.Dial(ctx, "ws"+strings.TrimPrefix(api, "http")+"/v1/live")
	dialed()
	if err != nil {
		return err
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { _ = conn.Close() })()
	if early == nil {
		early = bufio.NewReaderSize(conn, 512)
	}
	wire := struct {
		io.Reader
		io.Writer
	}{early, conn}
	if err := wsutil.WriteClientText(conn, fmt.Appendf(nil, `{"op":"subscribe","stores":[%q]}`, t.store)); err != nil {
		return err
	}
	for {
		text, err := wsutil.ReadServerText(wire) // it answers pings
		if err != nil {
			return fmt.Errorf("follow %s: %w", t.store, err)
		}
		var event struct {
			Event  string
			Length int64
		}
		if json.Unmarshal(text, &event) == nil && (event.Event == "subscribed" || event.Event == "queue") {
			t.seen.Store(event.Length)
		}
	}
}

// tap reports one more person and returns how long that took. Then it reads the result, as the page does when the
// live update comes, and closes the connection: that costs the node more CPU than keeping it, and fewer open files.
func (t *till) tap(c *http.Client, api string) (time.Duration, error) {
	url := api + "/v1/stores/" + t.store + "/till"
	body := fmt.Sprintf(`{"taps":[{"delta":1,"observed_at":%q}]}`, time.Now().Format(time.RFC3339Nano))
	post, errPost := http.NewRequest(http.MethodPost, url, strings.NewReader(body))
	read, errRead := http.NewRequest(http.MethodGet, url, nil)
	if err := errors.Join(errPost, errRead); err != nil {
		return 0, err
	}
	post.Header = http.Header{"Authorization": {"Bearer " + t.key}, "Idempotency-Key": {rand.Text()}}
	read.Header, read.Close = http.Header{"Authorization": {"Bearer " + t.key}}, true
	t.sent.Add(1)
	took, err := timeRequest(c, post)
	if err == nil {
		_, err = timeRequest(c, read)
	}
	return took, err
}

// reportInTurn has each till tap once in each period, evenly spread, until ctx ends.
func reportInTurn(ctx context.Context, api string, tills []*till, period time.Duration) (tillTally, error) {
	client := &http.Client{Transport: &http.Transport{}, Timeout: 30 * time.Second}
	var mu sync.Mutex
	var took []time.Duration // guarded by mu
	err := paced(ctx, math.MaxInt, period/time.Duration(len(tills)), func(i int) error {
		d, err := tills[i%len(tills)].tap(client, api)
		mu.Lock()
		defer mu.Unlock()
		took = append(took, d)
		return err
	})
	if err != nil || len(took) == 0 {
		return tillTally{}, err
	}
	return tillTally{Reports: len(took), P99: quantile(took, 0.99)}, nil
}
