package storefile

import (
	"slices"

	"github.com/shortline/shortline"
)

// cellErrors are the texts that a spreadsheet shows when a formula fails, in English and German.
var cellErrors = []string{
	"#N/A", "#DIV/0!", "#REF!", "#VALUE!", "#NAME?", "#NUM!", "#NULL!", "#SPILL!", "#CALC!", "#FIELD!", "#GETTING_DATA",
	"#ERROR!", "#NV", "#BEZUG!", "#WERT!", "#ZAHL!",
}

// dropErrors removes the results of failed formulas and returns notes about them. In a required field such a result is
// a fault.
func (v *values) dropErrors() []shortline.FieldError {
	var notes []shortline.FieldError
	for f := range numFields {
		text := v.text[f]
		if text == "" || text[0] != '#' || !slices.Contains(cellErrors, text) {
			continue
		}
		detail := text + " is what a spreadsheet shows where a formula fails; mend the formula and save the file again"
		if slices.Contains([]field{fieldID, fieldName, fieldLat, fieldLng, fieldPlace}, f) {
			v.fault(f, detail)
			continue
		}
		v.text[f] = ""
		notes = append(notes, shortline.FieldError{Field: fields[f].path, Detail: detail})
	}
	return notes
}
