package main

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math"
	"strconv"
	"strings"
	"time"

	"github.com/shortline/shortline"
)

const (
	maxReportLine    = 4096 // bytes, with the line break
	reportSeparators = " \t,;"
)

// inputLine is one line of "queue report": an update or a parse error.
type inputLine struct {
	number int64
	read   time.Time
	update shortline.QueueUpdate
	fault  error
}

// readLines parses r into lines until r or ctx ends. It blocks while lines is full, and skips blanks and comments.
func readLines(ctx context.Context, r io.Reader, lines chan<- *inputLine) error {
	in := bufio.NewReaderSize(r, maxReportLine)
	for number := int64(1); ctx.Err() == nil; number++ {
		raw, err := in.ReadSlice('\n')
		line := &inputLine{number: number, read: time.Now()}
		text := strings.TrimSpace(strings.TrimPrefix(string(raw), "\uFEFF"))
		for errors.Is(err, bufio.ErrBufferFull) {
			line.fault = fmt.Errorf("is longer than %d bytes", maxReportLine)
			_, err = in.ReadSlice('\n')
		}
		if err != nil && err != io.EOF {
			return fmt.Errorf("read line %d: %w", number, err)
		}
		if line.fault != nil || text != "" && text[0] != '#' {
			line.parse(text)
			select {
			case lines <- line:
			case <-ctx.Done():
				return ctx.Err()
			}
		}
		if err == io.EOF {
			return nil
		}
	}
	return ctx.Err()
}

// parse sets the update or the fault. Neither holds on to text, so a line in the backlog stays small.
func (l *inputLine) parse(text string) {
	if l.fault != nil {
		return
	}
	update, err := parseLine(text)
	if err != nil {
		l.fault = fmt.Errorf("%.200s", err.Error())
		return
	}
	update.ID = shortline.StoreID(strings.Clone(string(update.ID)))
	l.update = update
}

// parseLine reads "ID VALUE [TIME]", a JSON object, or "ID OBJECT". An ID with slashes is an MQTT topic, and its last
// part counts.
func parseLine(text string) (u shortline.QueueUpdate, err error) {
	if end := strings.IndexAny(text, reportSeparators); end >= 0 && text[0] != '{' {
		u.ID = shortline.StoreID(text[strings.LastIndexByte(text[:end], '/')+1 : end])
		text = strings.TrimLeft(text[end:], reportSeparators)
	}
	fields := strings.FieldsFunc(text, func(r rune) bool { return strings.ContainsRune(reportSeparators, r) })
	switch {
	case strings.HasPrefix(text, "{"):
		err = parseLineObject(&u, text)
	case u.ID == "" || len(fields) == 0 || len(fields) > 2:
		err = errors.New("is not of the form ID VALUE [TIME], such as: shop-1 7")
	default:
		if err = parseLineValue(&u, fields[0]); err == nil && len(fields) == 2 {
			u.ObservedAt, err = parseLineTime(fields[1])
		}
	}
	if err != nil {
		return u, err
	}
	return u, u.Validate()
}

func parseLineValue(u *shortline.QueueUpdate, text string) error {
	signed := text[0] == '+' || text[0] == '-'
	n, notNumber := strconv.Atoi(text)
	wait, notWait := time.ParseDuration(text)
	switch {
	case notNumber == nil && signed:
		u.Delta = &n
	case notNumber == nil:
		u.Length = &n
	case notWait == nil && !signed:
		u.WaitS = new(int(wait.Seconds()))
	case text == "unknown":
		u.Withdraw = true
	default:
		return fmt.Errorf("%.40q is not a length (7), a change (+1, -1), a wait (15m) or unknown", text)
	}
	return nil
}

// parseLineTime reads RFC 3339 or Unix seconds. Small numbers are refused: they are another column, or an uptime.
func parseLineTime(text string) (time.Time, error) {
	if seconds, err := strconv.ParseFloat(text, 64); err == nil && seconds >= 1e9 && seconds < 1e10 {
		return time.UnixMilli(int64(math.Round(seconds * 1000))).UTC(), nil
	}
	if at, err := time.Parse(time.RFC3339, text); err == nil && !at.IsZero() {
		return at.UTC(), nil
	}
	return time.Time{}, fmt.Errorf("%.40q is not a time such as 2026-11-23T09:00:00Z or 1795424400", text)
}

// parseLineObject reads the API's fields and ignores others, because sensors add their own. An id before the object
// overrides one inside it.
func parseLineObject(u *shortline.QueueUpdate, text string) (err error) {
	var o struct {
		ID         json.RawMessage `json:"id"`
		Length     *int            `json:"length"`
		Delta      *int            `json:"delta"`
		WaitS      *int            `json:"wait_s"`
		ObservedAt json.RawMessage `json:"observed_at"`
	}
	if err := json.Unmarshal([]byte(text), &o); err != nil {
		if wrong, ok := errors.AsType[*json.UnmarshalTypeError](err); ok {
			return fmt.Errorf("%s: is not a whole number", wrong.Field)
		}
		return fmt.Errorf("is not JSON: %w", err)
	}
	if o.Length == nil && o.Delta == nil && o.WaitS == nil {
		return errors.New("has no number as length, delta or wait_s")
	}
	if u.Length, u.Delta, u.WaitS = o.Length, o.Delta, o.WaitS; u.ID == "" {
		u.ID = shortline.StoreID(jsonScalar(o.ID))
	}
	if at := jsonScalar(o.ObservedAt); at != "" {
		u.ObservedAt, err = parseLineTime(at)
	}
	return err
}

// jsonScalar is the text of a JSON string or number; "" for null and for an absent member.
func jsonScalar(raw json.RawMessage) (text string) {
	if json.Unmarshal(raw, &text) != nil {
		return string(raw)
	}
	return text
}
