package storefile

import (
	"bytes"
	"encoding/json"
	"errors"
	"slices"
	"unicode/utf8"

	"github.com/shortline/shortline"
)

// ndjsonSource reads one store per line. If the first store has the API's form, the file is decoded as the API would
// decode it. Otherwise its properties are matched like column names.
type ndjsonSource struct {
	*lines
	objects jsonObjects
	keepRaw bool
	hours   map[string]reading // hours that were validated

	skipped bool // the first line is over-long, was reported, and is still to be skipped
	begun   bool // a line of valid JSON was seen
	api     bool // the first such line had the API's form
}

func (s *ndjsonSource) next() (Row, error) {
	if s.skipped {
		s.skipped = false
		if err := s.skip(); err != nil {
			return Row{}, err
		}
	}
	for {
		end, next, err := s.peek(0)
		if errors.Is(err, errLongLine) {
			s.skipped = true
			return Row{}, rowFault(s.line, "is longer than %d bytes", s.max)
		}
		if err != nil {
			return Row{}, err
		}
		b, line := rejectedRow(bytes.TrimSpace(s.view(0, end))), s.line
		s.take(next, 1) // b stays valid until the next peek
		if len(b) == 0 {
			continue
		}
		row, err := mended(b, func(b []byte) (Row, error) { return s.row(line, b) })
		return withRaw(row, err, b, s.keepRaw)
	}
}

// exact are the fields that are never repaired in a file in the API's form.
var exact = []string{"id", "lat", "lng", "service_s"}

func (s *ndjsonSource) row(line int, b []byte) (Row, error) {
	if !utf8.Valid(b) {
		return Row{}, rowFault(line, "is not valid UTF-8")
	}
	if s.begun && !s.api {
		return s.objects.row(line, "", b)
	}
	store, err := shortline.DecodeStore(b)
	if !s.begun && b[0] == '{' && json.Valid(b) {
		s.begun, s.api = true, err == nil
		if !s.api {
			return s.objects.row(line, "", b)
		}
	}
	if err == nil {
		err = s.validate(store)
	}
	var invalid *shortline.InvalidError
	if errors.As(err, &invalid) {
		isExact := func(f shortline.FieldError) bool { return slices.Contains(exact, f.Field) }
		if !slices.ContainsFunc(invalid.Faults, isExact) {
			return s.objects.row(line, "", b)
		}
		return Row{}, rowError(line, string(store.ID), invalid.Faults)
	}
	if err != nil {
		return Row{}, rowFault(line, "%v", err)
	}
	return Row{Line: line, Store: store}, nil
}

// validate is Store.Validate, but parses the same hours only once.
func (s *ndjsonSource) validate(store shortline.Store) error {
	check := func() (string, string) { return checkedHours(store.Hours, nil) }
	if _, fault := remembered(&s.hours, store.Hours, check); fault == "" {
		store.Hours = ""
	}
	return store.Validate()
}
