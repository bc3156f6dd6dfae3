package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/shortline/shortline/storefile"
)

const (
	columnsShown = 8
	linesShown   = 3
)

// finish reports how the import ended.
func (im *importer) finish(readErr error) error {
	so, err := im.so(), im.failure()
	im.sayMore(so)
	if err == nil {
		err = readErr
	}
	var strict errStrict
	const again = "running it again is safe: what is there counts as unchanged"
	in := so.imported + so.unchanged
	switch {
	case err == nil:
		return im.summary(so)
	case errors.As(err, &strict):
		return fmt.Errorf("%w; stopped because of --strict, %d other rows are in", err, in)
	case errors.Is(err, errInterrupted) || errors.Is(err, context.Canceled):
		return fmt.Errorf("interrupted near line %d, at least %d rows are in; %s", so.line, in, again)
	case in == 0:
		return err
	}
	return fmt.Errorf("stopped near line %d, at least %d rows are in: %w; %s", so.line, in, err, again)
}

// sayMore prints how many rejected rows and notes were not shown.
func (im *importer) sayMore(so importCounts) {
	if more := so.rejected - rejectsShown; more > 0 && im.rejects != nil {
		im.say("and %d more rejected rows", more)
	} else if more > 0 {
		im.say("and %d more rejected rows; --rejects FILE writes them all", more)
	}
	if so.unnamed > 0 {
		im.say("and %d rows that the server rejected without naming them", so.unnamed)
	}
	if more := im.notes - notesShown; more > 0 {
		im.say("and %d more notes", more)
	}
}

func (im *importer) say(format string, args ...any) {
	_, _ = fmt.Fprintf(im.app.stderr, format+"\n", args...)
}

func (im *importer) summary(so importCounts) error {
	took := time.Since(im.began)
	rejected := so.rejected + so.unnamed
	rate := float64(so.imported+so.unchanged+rejected) / max(took.Seconds(), 1e-3)
	if _, err := fmt.Fprintf(im.app.stdout, "imported %d, unchanged %d, rejected %d in %.1fs (%.0f rows/s)\n",
		so.imported, so.unchanged, rejected, took.Seconds(), rate); err != nil {
		return err
	}
	if rejected > 0 && im.rejects != nil {
		im.say("the rejected rows are in %s: mend them there and import that file", im.rejects.file.name)
	} else if rejected > 0 && rejected <= rejectsShown {
		im.say("--rejects mend.csv keeps such rows, to be mended and imported alone")
	}
	if ignored := im.rows.Ignored(); len(ignored) > 0 {
		im.doubt("not read: "+shorten(ignored, columnsShown), "--map FIELD=COLUMN")
	}
	im.doubts()
	return nil
}

// doubts prints what looks wrong in the whole file and what the reader guessed, each with a fix.
func (im *importer) doubts() {
	if sheet, others := im.rows.Sheets(); len(others) > 0 {
		im.doubt(fmt.Sprintf("the sheet %q was read, not %s", sheet, shorten(others, columnsShown)), "--sheet NAME")
	}
	if from := im.rows.IDFrom(); from != nil {
		im.doubt("no column has ids, so they are made of "+strings.Join(from, ", "),
			"--id-from FIELDS, or --map id=COLUMN")
	}
	for _, f := range im.survey.Report() {
		text := f.Text + im.whichRows(f)
		if flag, known := im.flagFor(f); known {
			im.doubt(text, flag)
		} else {
			im.say("note: %s", printable(text+". "+f.Remedy))
		}
	}
}

// doubt prints a note, and the flag that fixes it unless flag is "".
func (im *importer) doubt(what, flag string) {
	if flag != "" {
		what += " (" + flag + ")"
	}
	im.say("note: %s", printable(what))
}

// flagFor returns the flag that fixes a finding. known is false if only editing the file helps.
func (im *importer) flagFor(f storefile.Finding) (flag string, known bool) {
	mapped := im.rows.Mapping()
	missing := func(field string) (string, bool) {
		// If the column exists, some rows just have no value, which may be right. The API's JSON has no columns.
		if mapped[field] != "" || len(mapped) == 0 {
			return "", true
		}
		return "--map " + field + "=COLUMN", true
	}
	switch {
	case f.Kind == storefile.Swapped && mapped["lat"] != "" && mapped["lng"] != "":
		return fmt.Sprintf("--map lat=%s --map lng=%s", shellWord(mapped["lng"]), shellWord(mapped["lat"])), true
	case f.Kind == storefile.NoHours:
		return missing("hours")
	case f.Kind == storefile.NoTimezone:
		return missing("timezone")
	}
	return "", false
}

// shellWord puts a text in quotes where a shell needs them.
func shellWord(s string) string {
	if strings.ContainsAny(s, " \t'\"$&;|<>()*?#!`\\") {
		return fmt.Sprintf("%q", s)
	}
	return s
}

// whichRows names the first rows of a finding, unless it concerns most rows. For a duplicate id it names both rows.
func (im *importer) whichRows(f storefile.Finding) string {
	if f.Kind != storefile.DuplicateID && 2*f.Count > im.good {
		return ""
	}
	var lines []string
	for _, r := range f.Rows[:min(len(f.Rows), linesShown)] {
		line := fmt.Sprint(r.Line)
		if r.First != 0 {
			line = fmt.Sprintf("%s in lines %d and %d", r.ID, r.First, r.Line)
		}
		lines = append(lines, line)
	}
	if f.Count > len(lines) {
		lines = append(lines, "…")
	}
	word := ""
	switch {
	case f.Kind == storefile.DuplicateID:
	case f.Count == 1:
		word = "line "
	default:
		word = "lines "
	}
	return " (" + word + strings.Join(lines, ", ") + ")"
}

// shorten lists the first few names.
func shorten(names []string, most int) string {
	if more := len(names) - most; more > 0 {
		return fmt.Sprintf("%s and %d more", strings.Join(names[:most], ", "), more)
	}
	return strings.Join(names, ", ")
}

// dryRun reads every row and shows the columns; nothing is sent.
func (im *importer) dryRun(ctx context.Context) error {
	good := 0
	err := im.readChunks(ctx, func(c *chunk) {
		good += len(c.rows)
		im.progress.update(im.in.read.Load(), good)
	})
	if closeErr := im.rejects.close(); err == nil {
		err = closeErr
	}
	im.progress.close(err == nil)
	so := im.so()
	im.sayMore(so)
	if err != nil {
		return err
	}
	var out strings.Builder
	mapping := im.rows.Mapping()
	fmt.Fprintf(&out, "reads %s:\n", im.rows.Format())
	for _, field := range storefile.Fields() {
		switch column, ok := mapping[field]; {
		case ok && column == "":
			fmt.Fprintf(&out, "  %-12s left out\n", field)
		case ok:
			fmt.Fprintf(&out, "  %-12s from %s\n", field, printable(column))
		}
	}
	if ignored := im.rows.Ignored(); len(ignored) > 0 {
		fmt.Fprintf(&out, "  not read:    %s\n", printable(strings.Join(ignored, ", ")))
	}
	fmt.Fprintf(&out, "%d rows are good, %d are bad; nothing was sent\n", good+so.unchanged, so.rejected)
	if _, err = io.WriteString(im.app.stdout, out.String()); err == nil {
		im.doubts()
	}
	return err
}
