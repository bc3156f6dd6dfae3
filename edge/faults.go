package edge

import (
	"slices"
	"strings"

	"github.com/shortline/shortline"
)

// maxFaults is how many fields a refusal names at most.
const maxFaults = 100

// joinFaults makes one refusal of several: 400 if any is, else 422. It returns nil if all are nil.
//
// An error that names a field hides what later errors say of it and of its elements. An error that is not about
// single fields, such as an unreadable body, is returned alone. So callers may go on checking after a fault.
func joinFaults(errs ...error) error {
	var all []shortline.FieldError
	unreadable := false
	for _, err := range errs {
		if err == nil {
			continue
		}
		e, earlier := asAPIError(err), all
		if len(e.errors) == 0 || e.errors[0].Field == "body" {
			return err
		}
		for _, f := range e.errors {
			list, _, _ := strings.Cut(f.Field, "[")
			same := func(o shortline.FieldError) bool { return o.Field == f.Field || o.Field == list }
			if len(all) < maxFaults && !slices.ContainsFunc(earlier, same) {
				all, unreadable = append(all, f), unreadable || e.kind == kindMalformed
			}
		}
	}
	return refusalOf(all, unreadable)
}

// refusalOf is the 400 or the 422 that names the faults, or nil if there are none.
func refusalOf(faults []shortline.FieldError, unreadable bool) error {
	if len(faults) == 0 {
		return nil
	}
	err := &shortline.InvalidError{Faults: faults}
	if unreadable {
		return &apiError{kind: kindMalformed, detail: err.Error(), errors: faults}
	}
	return err
}
