package openinghours

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/shortline/shortline"
)

// sound checks the invariants for any text: ParseHours accepts the output, Read does not change the output again, and
// errors can be displayed.
func sound(t *testing.T, text string, read func() (string, error)) {
	t.Helper()
	got, err := read()
	if err != nil {
		message := err.Error()
		if got != "" || len(message) > 300 || strings.HasSuffix(message, ".") || strings.ContainsAny(message, "\n\r") {
			t.Errorf("%q: %q, error %q", text, got, message)
		}
		checkAdvice(t, message)
		return
	}
	if got == "" {
		return
	}
	if _, err = shortline.ParseHours(got); err != nil {
		t.Errorf("%q became %q: %v", text, got, err)
	}
	if again, err := Read(got); again != got {
		t.Errorf("%q became %q, and that %q, %v", text, got, again, err)
	}
}

// checkAdvice checks that both spellings that an error suggests are read unchanged.
func checkAdvice(t *testing.T, message string) {
	t.Helper()
	_, advice, ok := strings.Cut(message, "can mean two things: write ")
	if !ok {
		return
	}
	for text := range strings.SplitSeq(strings.TrimSuffix(advice, " if it closes the next day"), ", or ") {
		if got, err := Read(text); err != nil || text != "closed" && strings.HasPrefix(text, "0") && got != text {
			t.Errorf("%q advises %q, which is read as %q, %v", message, text, got, err)
		}
	}
}

func FuzzRead(f *testing.F) {
	for _, text := range []string{
		"Mo-Fr 08:00-18:00; PH off", "1000-2200", "9:00-5:00", "Mo-Fr 09:00-12:00; 14:00-18:00", "Lun, Mar 9h30 à 18h",
		"Monday: 9:00 AM – 5:00 PM<br>Tuesday: Closed", "2ª a 6ª 8-12, 14-18", "9-5 Mon-Fri or by appointment",
		"Dec 24-26 x",
		`{"Mon":[["8:00","17:00"]],"Sun":[]}`, `a:1:{s:6:"monday";a:1:{i:0;s:15:"9:00 AM,5:00 PM";}}`,
		`[{"dayOfWeek":"Monday","opens":"00:00","closes":"23:59","validFrom":"2030-01-01"}]`,
	} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		sound(t, text, func() (string, error) { return Read(text) })
		var days [7]string
		copy(days[:], strings.SplitN(text, ";", 7))
		sound(t, text, func() (string, error) { return Week(days) })
	})
}

// TestReadPieces builds texts from pieces of real ones. In a short run, this finds more bugs than random bytes do.
func TestReadPieces(t *testing.T) {
	pieces := strings.Split("Mo Mon lundi Mar Di Ma So PH Feiertage daily werktags 9 09 12 17 24 9:00 09:00 5:00 "+
		"13:30 0:00 900 1700 2030 am pm h Uhr noon - – to a bis , ; / + : . ( | \n & [ ] \" || closed off 24h 24/7 "+
		"open late x Dec Jan 25 appointment week", " ")
	rnd := rand.New(rand.NewPCG(1, 2))
	for range 20_000 {
		var b strings.Builder
		for range 1 + rnd.IntN(10) {
			b.WriteString(pieces[rnd.IntN(len(pieces))])
			if rnd.IntN(3) > 0 {
				b.WriteByte(' ')
			}
		}
		sound(t, b.String(), func() (string, error) { return Read(b.String()) })
		if t.Failed() {
			break
		}
	}
}

// TestLanguagesAgree writes random weeks in each language, and compares what is read with the same week in figures.
func TestLanguagesAgree(t *testing.T) {
	rnd := rand.New(rand.NewPCG(3, 4))
	for i := range 500 {
		plain, hours := randomWeek(rnd)
		want, err := Week(plain)
		if err != nil {
			t.Fatalf("Week(%q): %v", plain, err)
		}
		for _, l := range languages {
			text := l.write(rnd, hours)
			got, err := Read(text)
			if err != nil || got != want && got != text { // ParseHours accepts some English texts as they are
				t.Fatalf("week %d in %s: Read(%q) = %q, %v, want %q", i, l.name, text, got, err, want)
			}
		}
	}
}

// randomWeek returns a week both as input for Week and as minutes of the day. A closed day has no minutes.
func randomWeek(rnd *rand.Rand) (plain [7]string, hours [7][]int) {
	for d := range plain {
		plain[d] = "closed"
		if rnd.IntN(4) == 0 {
			continue
		}
		from := 6*60 + rnd.IntN(8)*30
		hours[d] = []int{from, from + 120 + rnd.IntN(6)*30}
		if rnd.IntN(2) == 0 {
			from = hours[d][1] + 30 + rnd.IntN(4)*30
			hours[d] = append(hours[d], from, from+60+rnd.IntN(4)*30)
		}
		plain[d] = spell(hours[d], func(m int) string { return fmt.Sprintf("%02d:%02d", m/60, m%60) }, "-")
	}
	return plain, hours
}

func spell(hours []int, clock func(int) string, to string) string {
	var spans []string
	for i := 0; i < len(hours); i += 2 {
		spans = append(spans, clock(hours[i])+to+clock(hours[i+1]))
	}
	return strings.Join(spans, ", ")
}

// write formats a week in the language, and picks one form for each word.
func (l language) write(rnd *rand.Rand, hours [7][]int) string {
	clock := []func(int) string{
		func(m int) string { return fmt.Sprintf("%d:%02d", m/60, m%60) },
		func(m int) string { return fmt.Sprintf("%02d.%02d", m/60, m%60) },
		func(m int) string { return fmt.Sprintf("%dh%02d", m/60, m%60) },
		func(m int) string { return time.Date(2030, 1, 1, 0, m, 0, 0, time.UTC).Format("3:04 PM") },
	}[rnd.IntN(4)]
	one := func(forms, by string) string {
		all := strings.Split(forms, by)
		return all[rnd.IntN(len(all))]
	}
	lines := make([]string, 7)
	for d := range lines {
		name := ""
		for len([]rune(name)) < 3 { // shorter ones are shared between languages
			name = one(l.days[d], " ")
		}
		text := strings.TrimSpace(one(l.closed, ","))
		if len(hours[d]) > 0 {
			text = spell(hours[d], clock, " "+strings.TrimSpace(one(l.to+",-,–", ","))+" ")
		}
		lines[d] = name + one(": |  | - ", "|") + text
	}
	return strings.Join(lines, one("; | , |\n|<br>| · ", "|"))
}
