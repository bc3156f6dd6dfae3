package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"

	"github.com/shortline/shortline"
	"github.com/shortline/shortline/edge/client"
)

// noLive reports whether err means that the service has no live stream, or that a proxy blocks it.
func noLive(err error) bool {
	var p *client.Problem
	return errors.As(err, &p) && (p.Status == http.StatusNotFound || p.Status == http.StatusUpgradeRequired ||
		p.Status == http.StatusNotImplemented)
}

// explainWatch returns the error of a watch. A cancelled context is not an error.
func explainWatch(to *target, what string, err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("%s: %w", what, to.explain(err))
}

// follow prints queues as the service sends them, until ctx ends. An unknown store is an error, and so is an
// unreachable service at the start. A later outage is reported once, and the watch continues.
func (w *watch) follow(ctx context.Context) error {
	last := map[shortline.StoreID]string{}
	live, err := w.client.NewLive(client.LiveConfig{Stores: w.ids, On: func(e client.LiveEvent) error {
		switch e.Kind {
		case client.LiveLost:
			if !w.seen {
				return e.Err
			}
			w.lost = true
			_, _ = fmt.Fprintf(w.stderr, "%v; trying on\n", e.Err)
		case client.LiveSnapshot:
			if len(e.Missing) > 0 && !w.seen {
				return fmt.Errorf("%s: there is no such store", e.Missing[0])
			}
			if w.lost {
				_, _ = fmt.Fprintf(w.stderr, "connected to %s\n", e.Server)
			}
			w.seen, w.lost = true, false
			for _, s := range e.Stores {
				if err := w.show(last, s.Queue, s.Opening); err != nil {
					return err
				}
			}
		case client.LiveChanged:
			return w.show(last, e.Queue, e.Opening)
		case client.LiveRemoved:
			delete(last, e.ID)
			_, _ = fmt.Fprintf(w.stderr, "%s: the store is gone\n", e.ID)
		}
		return nil
	}})
	if err != nil {
		return err
	}
	return live.Run(ctx)
}

// show prints a line if it has changed.
func (w *watch) show(last map[shortline.StoreID]string, q client.Queue, o client.Opening) error {
	var now strings.Builder
	ageless := q
	ageless.AgeS = 0 // it changes all the time
	if err := printQueueJSON(&now, ageless, o); err != nil {
		return err
	}
	if last[q.ID] == now.String() {
		return nil
	}
	last[q.ID] = now.String()
	var err error
	if w.asJSON {
		err = printQueueJSON(w.stdout, q, o)
	} else {
		_, err = fmt.Fprintln(w.stdout, queueLine(q, o))
	}
	if err != nil {
		return fmt.Errorf("%w: %w", errOutput, err)
	}
	return nil
}

// nearbyWatch prints the nearest stores of a place, and what changes there.
type nearbyWatch struct {
	app    *app
	client *client.Client
	query  client.NearbyQuery
	asJSON bool
	names  map[shortline.StoreID]string
	seen   bool
}

func (w *nearbyWatch) follow(ctx context.Context) error {
	area := &client.LiveArea{Lat: w.query.Lat, Lng: w.query.Lng, Radius: w.query.Radius, Limit: w.query.Limit}
	live, err := w.client.NewLive(client.LiveConfig{Area: area, On: func(e client.LiveEvent) error {
		switch e.Kind {
		case client.LiveLost:
			if !w.seen {
				return e.Err
			}
			_, _ = fmt.Fprintf(w.app.stderr, "%v; trying on\n", e.Err)
		case client.LiveSnapshot:
			return w.snapshot(ctx, e.Stores)
		case client.LiveChanged:
			return w.line(e.Queue, e.Opening)
		}
		return nil
	}})
	if err != nil {
		return err
	}
	return live.Run(ctx)
}

// snapshot prints the table. If fetching a later table fails, it prints the snapshot's lines instead.
func (w *nearbyWatch) snapshot(ctx context.Context, stores []client.LiveStore) error {
	err := w.table(ctx)
	if err == nil || !w.seen {
		w.seen = true
		return err
	}
	_, _ = fmt.Fprintf(w.app.stderr, "%v; going on without the table\n", err)
	for _, s := range stores {
		if err := w.line(s.Queue, s.Opening); err != nil {
			return err
		}
	}
	return nil
}

func (w *nearbyWatch) line(q client.Queue, o client.Opening) error {
	if w.asJSON {
		return printQueueJSON(w.app.stdout, q, o)
	}
	line := queueLine(q, o)
	if name := w.names[q.ID]; name != "" {
		line = printable(name) + ", " + line
	}
	_, err := fmt.Fprintln(w.app.stdout, line)
	return err
}

// table asks for the stores with their addresses, which the stream does not carry.
func (w *nearbyWatch) table(ctx context.Context) error {
	answer, err := w.client.Nearby(ctx, w.query)
	switch {
	case ctx.Err() != nil:
		return nil
	case err != nil:
		return err
	}
	w.names = map[shortline.StoreID]string{}
	for _, s := range answer.Stores {
		w.names[s.ID] = s.Name
	}
	if w.asJSON {
		return printCompact(w.app.stdout, answer.Raw)
	}
	return printNearby(w.app, answer)
}

// printCompact writes JSON in one line.
func printCompact(w io.Writer, raw []byte) error {
	var line bytes.Buffer
	if err := json.Compact(&line, raw); err != nil {
		return err
	}
	return printRaw(w, line.Bytes())
}
