package storefile

import (
	"slices"
	"strings"
	"unicode"

	"golang.org/x/text/unicode/norm"
)

// dayColumn is a column with the hours, the opening time or the closing time of some days.
type dayColumn struct {
	column int
	days   []int // Monday is 0
	part   dayPart
	shift  int // which opening of the day, from 0
}

type dayPart int

const (
	bothTimes dayPart = iota
	openTime
	closeTime
)

// weekNames are the full and short day names of each language, Monday first. A short name counts only together with
// others.
var weekNames = []struct {
	whole, short string
}{
	{"monday tuesday wednesday thursday friday saturday sunday", "mon tue wed thu fri sat sun"},
	{"mondays tuesdays wednesdays thursdays fridays saturdays sundays", "mon tues wed thurs fri sat sun"},
	{"", "mo tu we th fr sa su"},
	{"montag dienstag mittwoch donnerstag freitag samstag sonntag", "mo di mi do fr sa so"},
	{"montags dienstags mittwochs donnerstags freitags sonnabend sonntags", "mon die mit don fre sam son"},
	{"lundi mardi mercredi jeudi vendredi samedi dimanche", "lun mar mer jeu ven sam dim"},
	{"", "lu ma me je ve sa di"},
	{"lunes martes miercoles jueves viernes sabado domingo", "lun mar mie jue vie sab dom"},
	{"lunedi martedi mercoledi giovedi venerdi sabato domenica", "lun mar mer gio ven sab dom"},
	{"maandag dinsdag woensdag donderdag vrijdag zaterdag zondag", "ma di wo do vr za zo"},
	{"segunda terca quarta quinta sexta sabado domingo", "seg ter qua qui sex sab dom"},
}

// dayWords are the words that may accompany a day in a column name.
var dayWords = func() map[string]dayPart {
	words := map[string]dayPart{}
	for part, list := range []string{
		"hours hour time times opening openinghours hrs h regular business store of the on day feira " +
			"uhr zeiten offnungszeiten oeffnungszeiten offnungszeit horaires horaire heures d ouverture " +
			"horario horarios de apertura orari orario di " +
			"openingstijden openingstijd funcionamento sl wpsl",
		"open opens start from begin begins von ab beginn offnet auf ouvre debut " +
			"abre apre inizio da desde van open abertura inicio",
		"close closes closing end ends to until till bis ende schliesst zu ferme fermeture fin a " +
			"cierra cierre hasta chiude chiusura fine alle sluit tot dicht fecha fechamento ate fim",
	} {
		for _, w := range strings.Fields(list) {
			if _, ok := words[w]; !ok {
				words[w] = dayPart(part)
			}
		}
	}
	return words
}()

// findDays finds the day columns in one language. It needs the full names of two days, or the short names of five.
func findDays(header []string) []dayColumn {
	words := make([][]string, len(header))
	for i, h := range header {
		if len(h) <= maxKnownBytes {
			words[i] = nameWords(h)
		}
	}
	var best []dayColumn
	most := 0
	for _, names := range weekNames {
		whole, short := strings.Fields(names.whole), strings.Fields(names.short)
		var found []dayColumn
		var days, named [7]bool
		for i, w := range words {
			d, byWhole, ok := readDays(w, whole, short)
			if !ok {
				continue
			}
			d.column = i
			found = append(found, d)
			for _, day := range d.days {
				days[day], named[day] = true, named[day] || byWhole
			}
		}
		n, sure := count(days), count(named)
		if n > most && (sure >= 2 || n >= 5) {
			best, most = found, n
		}
	}
	return best
}

func count(days [7]bool) int {
	n := 0
	for _, d := range days {
		if d {
			n++
		}
	}
	return n
}

// nameWords splits a column name into lower-case words without accents: "Mon_Open1" is mon, open, 1.
func nameWords(name string) []string {
	var words []string
	var last rune
	start := true
	for _, r := range norm.NFD.String(name) {
		if unicode.Is(unicode.Mn, r) {
			continue
		}
		letter, digit := unicode.IsLetter(r), r >= '0' && r <= '9'
		switch {
		case !letter && !digit:
			start = true
			continue
		case start, unicode.IsUpper(r) && unicode.IsLower(last), digit != (last >= '0' && last <= '9'):
			words = append(words, "")
			start = false
		}
		words[len(words)-1] += string(unicode.ToLower(r))
		last = r
	}
	return words
}

// readDays reads the words of a column name as one day or a range of days. It fails if any word is unrelated.
func readDays(words, whole, short []string) (d dayColumn, byWhole, ok bool) {
	var days []int
	for _, w := range words {
		if i := slices.Index(whole, w); i >= 0 {
			days, byWhole = append(days, i), true
		} else if i := slices.Index(short, w); i >= 0 {
			days = append(days, i)
		} else if part, known := dayWords[w]; known {
			if part != bothTimes {
				d.part = part
			}
		} else if len(w) == 1 && w[0] >= '1' && w[0] <= '9' {
			d.shift = int(w[0] - '1')
		} else {
			return d, false, false
		}
	}
	switch {
	case len(days) == 1:
		d.days = days
	case len(days) == 2 && days[0] < days[1]:
		for i := days[0]; i <= days[1]; i++ {
			d.days = append(d.days, i)
		}
	default:
		return d, false, false
	}
	return d, byWhole, true
}

// matchDays takes the hours from the day columns if there is no hours column, or if the named hours column is one of
// them.
func (c *columns) matchDays(header []string, column *[numFields]int) {
	i := column[fieldHours]
	if c.leftOut[fieldHours] {
		return
	}
	found := findDays(header)
	one := slices.ContainsFunc(found, func(d dayColumn) bool { return d.column == i })
	if one || i < 0 && (c.want[fieldHours] == "" || c.want[fieldHours] == dayLabel(header, found)) {
		c.days, column[fieldHours] = found, -1
	}
}

// dayLabel names the day columns in a mapping.
func dayLabel(header []string, days []dayColumn) string {
	names := make([]string, len(days))
	for i, d := range days {
		names[i] = header[d.column]
	}
	return strings.Join(names, ", ")
}

// weekTexts joins the texts of each day's columns.
func weekTexts(columns []dayColumn, text func(column int) string) (week [7]string) {
	type shift struct{ open, close string }
	var shifts [7][9]shift
	for _, c := range columns {
		t := text(c.column)
		if t == "" {
			continue
		}
		for _, d := range c.days {
			s := &shifts[d][c.shift]
			switch c.part {
			case openTime:
				s.open = t
			case closeTime:
				s.close = t
			default:
				week[d] = join(week[d], t, ", ")
			}
		}
	}
	for d := range shifts {
		for _, s := range shifts[d] {
			t := s.open
			if hasDigit(s.open) && hasDigit(s.close) || s.open == "" {
				t = join(s.open, s.close, "-")
			}
			week[d] = join(week[d], t, ", ")
		}
	}
	return week
}

func join(a, b, between string) string {
	if a == "" || b == "" {
		return a + b
	}
	return a + between + b
}
