package openinghours

import (
	"strings"
	"sync"
)

type kind uint8

const (
	kindUnread kind = iota // a word or sign without a meaning here
	kindSkip               // ignored
	kindHour               // "Uhr", "h": only shows a 24-hour clock
	kindDay                // meaning.days
	kindMonth              // n: 1 to 12
	kindDays               // n: a bit for each day, Monday is bit 0
	kindHoliday
	kindUnclear // days that include Saturday for some people
	kindDate    // n: year<<9 | month<<5 | day
	kindTime    // clock
	kindHalf    // n: am or pm
	kindDot     // between two days
	kindTo
	kindAnd
	kindPlus
	kindLate // "late", in place of a closing time
	kindColon
	kindBreak // ";"
	kindLine  // a line break or its equivalent
	kindAppointment
	kindClosed
	kindAllDay
	kindSpecial // opening_hours syntax that is left to shortline.ParseHours
	kindEnd
)

const (
	weekdays = 1<<5 - 1
	weekend  = 1<<5 | 1<<6
	everyDay = weekdays | weekend
)

// meaning is what a phrase says.
type meaning struct {
	kind kind
	n    int
	days *[len(languages)]int8 // which day it is in each language, 1 to 7; 0 if the language has no such word
	weak uint8                 // a bit for each language in which it is a weak form
}

type vocabulary struct {
	phrases map[string]meaning
	longest map[string]int // by first atom, the number of atoms in the longest phrase
	silence map[string]bool
}

// words is built from the table of languages when the first text needs it.
var words = sync.OnceValue(func() *vocabulary {
	v := &vocabulary{phrases: map[string]meaning{}, longest: map[string]int{}, silence: map[string]bool{}}
	for i, l := range languages {
		for day, forms := range l.days {
			for _, form := range strings.Fields(forms) {
				v.addDay(form, i, day)
			}
		}
	}
	for i, l := range languages {
		for _, form := range strings.Fields(l.weak) {
			if m := v.phrases[form]; m.days != nil && m.days[i] != 0 {
				m.weak |= 1 << i
				v.phrases[form] = m
			}
		}
		for month, forms := range l.months {
			for _, form := range strings.Fields(forms) {
				v.add(form, meaning{kind: kindMonth, n: month + 1})
			}
		}
		v.addPhrases(l.phrases)
	}
	v.addAll("am, a.m, a.m., a m", meaning{kind: kindHalf, n: int(am)})
	v.addAll("pm, p.m, p.m., p m", meaning{kind: kindHalf, n: int(pm)})
	v.addAll("late, close, closing, open end", meaning{kind: kindLate})
	v.addAll("24/7, 24x7, 7/24", meaning{kind: kindAllDay})
	v.addAll("sunrise, sunset, dawn, dusk, easter, week, sh", meaning{kind: kindSpecial})
	for form := range strings.SplitSeq(silence, ",") {
		v.silence[bare(form)] = true
	}
	return v
})

func (v *vocabulary) addPhrases(p phrases) {
	v.addAll(p.to, meaning{kind: kindTo})
	v.addAll(p.and, meaning{kind: kindAnd})
	v.addAll(p.closed, meaning{kind: kindClosed})
	v.addAll(p.allDay, meaning{kind: kindAllDay})
	v.addAll(p.daily, meaning{kind: kindDays, n: everyDay})
	v.addAll(p.weekdays, meaning{kind: kindDays, n: weekdays})
	v.addAll(p.weekend, meaning{kind: kindDays, n: weekend})
	v.addAll(p.holidays, meaning{kind: kindHoliday})
	v.addAll(p.unclear, meaning{kind: kindUnclear})
	v.addAll(p.noon, meaning{kind: kindTime, n: 12 * 60})
	v.addAll(p.midnight, meaning{kind: kindTime, n: 0})
	v.addAll(p.appointment, meaning{kind: kindAppointment})
	v.addAll(p.hour, meaning{kind: kindHour})
	v.addAll(p.skip, meaning{kind: kindSkip})
}

func (v *vocabulary) addDay(form string, language, day int) {
	m := v.phrases[bare(form)]
	if m.days == nil {
		m = meaning{kind: kindDay, days: new([len(languages)]int8)}
		v.add(form, m)
	}
	m.days[language] = int8(day + 1)
}

func (v *vocabulary) addAll(forms string, m meaning) {
	if forms == "" {
		return
	}
	for form := range strings.SplitSeq(forms, ",") {
		v.add(form, m)
	}
}

// add keeps the first meaning of a form. Only a month may be a day as well.
func (v *vocabulary) add(form string, m meaning) {
	p := split(form)
	key, first := p.word(0, len(p.atoms)-1), p.word(0, 0)
	v.longest[first] = max(v.longest[first], len(p.atoms))
	if old, ok := v.phrases[key]; !ok {
		v.phrases[key] = m
	} else if m.kind == kindMonth && old.kind == kindDay {
		old.kind, old.n = m.kind, m.n
		v.phrases[key] = old
	}
}

func bare(form string) string {
	p := split(form)
	return p.folded
}

// match returns the meaning of the longest phrase that begins with atom i, and how many atoms it has: 0 if there is
// none.
func (v *vocabulary) match(p *plain, i int) (meaning, int) {
	for n := min(v.longest[p.word(i, i)], len(p.atoms)-i); n > 0; n-- {
		if m, ok := v.phrases[p.word(i, i+n-1)]; ok {
			return m, n
		}
	}
	return meaning{}, 0
}
