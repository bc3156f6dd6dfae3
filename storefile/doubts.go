package storefile

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// A column called just "number" or "code" can hold store ids, house numbers or postcodes. Its values decide if they
// can. Otherwise the file's owner must choose.

var (
	bareNumbers = []string{"number", "nummer", "numero", "nr", "no", "num"}
	bareCodes   = []string{"code", "codigo", "codice"}
	bareStores  = []string{"store", "shop", "branch", "outlet", "filiale", "markt", "standort", "magasin", "tienda",
		"sucursal", "negozio", "winkel", "filiaal", "vestiging", "loja"}
	shortCode   = regexp.MustCompile(`^[A-Za-z]{0,4}[-_ ]?[0-9]{1,8}$`)
	houseNumber = regexp.MustCompile(`^[0-9]{1,4} ?[A-Za-z]?([-/+][0-9]{1,4} ?[A-Za-z]?)?$`)
	anyPostcode = regexp.MustCompile(`^([0-9]{4,6}|[0-9]{5}-[0-9]{3,4}|[0-9]{4} ?[A-Z]{2}|[0-9]{3} [0-9]{2}|` +
		`[A-Z]{1,2}[0-9][0-9A-Z]? ?[0-9][A-Z]{2}|[A-Z][0-9][A-Z] ?[0-9][A-Z][0-9])$`)
)

// settle uses the values of columns to decide what their names leave open.
func (c *columns) settle(header []string, column *[numFields]int, samples func(int) []string) error {
	if !c.named[fieldPlace] && column[fieldPlace] >= 0 {
		if column[fieldLat] >= 0 && column[fieldLng] >= 0 || !most(samples(column[fieldPlace]), isPair) {
			column[fieldPlace] = -1
		}
	}
	if id := column[fieldID]; id >= 0 && !c.named[fieldID] {
		said := func(f field) bool { return c.named[f] && column[f] == id }
		if said(fieldHouseNumber) || said(fieldPostcode) {
			column[fieldID] = c.nextID(header, id) // Options.Columns assigns this column to another field
		}
	}
	if err := c.settleNumber(header, column, samples); err != nil {
		return err
	}
	if err := c.settleCode(header, column, samples); err != nil {
		return err
	}
	if column[fieldID] < 0 && !c.named[fieldID] {
		for i, name := range header {
			if i == column[fieldName] || slices.Index(header, name) != i || !slices.Contains(bareStores, fold(name)) {
				continue
			}
			if values := samples(i); most(values, shortCode.MatchString) && !repeats(values) {
				column[fieldID] = i
				break
			}
		}
	}
	c.settleIDs(column)
	return nil
}

// settleNumber decides whether a column "number" holds the house numbers that the streets lack.
func (c *columns) settleNumber(header []string, column *[numFields]int, samples func(int) []string) error {
	street := column[fieldStreet]
	number := slices.IndexFunc(header, func(h string) bool { return slices.Contains(bareNumbers, fold(h)) })
	if number < 0 || street < 0 || street == number || column[fieldHouseNumber] >= 0 || c.named[fieldHouseNumber] ||
		c.named[fieldID] && number == column[fieldID] {
		return nil
	}
	values, streets := samples(number), samples(street)
	if len(values) == 0 || !most(values, houseNumber.MatchString) || most(streets, hasDigit) {
		return nil
	}
	beside := number == street+1 || number == street-1
	switch {
	case number != column[fieldID]:
		if !beside {
			return nil
		}
	case !repeats(values) && number == 0 && !beside:
		return nil // the first column usually holds the ids
	case !repeats(values) && (number == 0 || !beside):
		return either(header, number, "the number of the store or that of its house", fieldID, fieldHouseNumber)
	}
	column[fieldHouseNumber] = number
	if column[fieldID] == number {
		column[fieldID] = c.nextID(header, number)
	}
	return nil
}

// settleCode decides whether a column "code" holds the postcode, if no other column does.
func (c *columns) settleCode(header []string, column *[numFields]int, samples func(int) []string) error {
	code, city := column[fieldID], column[fieldCity]
	if code < 0 || city < 0 || c.named[fieldID] || column[fieldPostcode] >= 0 || c.named[fieldPostcode] ||
		!slices.Contains(bareCodes, fold(header[code])) {
		return nil
	}
	values := samples(code)
	if len(values) == 0 || !most(values, anyPostcode.MatchString) {
		return nil
	}
	street := column[fieldStreet]
	beside := code > 0 && (code == city+1 || code == city-1 || street >= 0 && (code == street+1 || code == street-1))
	if !repeats(values) {
		if beside {
			return either(header, code, "the code of the store or its postcode", fieldID, fieldPostcode)
		}
		return nil
	}
	column[fieldPostcode] = code
	column[fieldID] = c.nextID(header, code)
	return nil
}

func either(header []string, i int, readings string, a, b field) error {
	column := header[i]
	return &ColumnsError{
		Header:  header,
		Problem: fmt.Sprintf("the column %q can be %s", cut(column, 60), readings),
		Choices: []Choice{{fields[a].name, column}, {fields[b].name, column}},
	}
}

// nextID returns the best-named id column other than the given one, or -1.
func (c *columns) nextID(header []string, but int) int {
	best, rank := -1, 0
	for i, name := range header {
		if i == but || slices.Contains(bareNumbers, fold(name)) || slices.Contains(bareCodes, fold(name)) {
			continue
		}
		for _, u := range c.uses(name) {
			if u.field == fieldID && (best < 0 || u.rank < rank) {
				best, rank = i, u.rank
			}
		}
	}
	return best
}

// worldwide are names of columns with globally unique ids.
var worldwide = []string{"placekey", "globalid", "uuid"}

// spareID returns a column that can supply the ids missing from the id column, or -1.
func (c *columns) spareID(header []string, id int) int {
	if id < 0 || c.named[fieldID] {
		return -1
	}
	return slices.IndexFunc(header, func(h string) bool {
		return h != header[id] && slices.Contains(worldwide, fold(h))
	})
}

// settleIDs chooses the fields from which ids are made if the file has none: name and address, or name and place if
// there is no address.
func (c *columns) settleIDs(column *[numFields]int) {
	switch {
	case column[fieldID] >= 0:
		c.idFrom = nil
	case c.idFrom == nil:
		c.idFrom = madeFrom(column[fieldStreet] >= 0, column[fieldCity] >= 0)
	}
}

func hasDigit(s string) bool { return strings.ContainsAny(s, "0123456789") }

func isPair(s string) bool {
	_, detail := readPair(s)
	return detail == "" || strings.Contains(detail, "EPSG")
}

// most reports whether more than half of the values pass the test.
func most(values []string, is func(string) bool) bool {
	n := 0
	for _, v := range values {
		if is(v) {
			n++
		}
	}
	return 2*n > len(values)
}

func repeats(values []string) bool {
	seen := map[string]bool{}
	for _, v := range values {
		if seen[v] {
			return true
		}
		seen[v] = true
	}
	return false
}
