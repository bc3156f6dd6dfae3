package edge

import (
	"embed"
	"encoding/json"
	"fmt"
	"strconv"
	"strings"
	"time"

	"golang.org/x/text/language"
)

// languageFiles has one file a language. The console's scripts use the same files.
//
//go:embed console/src/languages/*.json
var languageFiles embed.FS

// phrases are the texts of the pages in one language.
type phrases struct {
	Code  string
	texts map[string]string
}

// languages chooses a language for a request.
type languages struct {
	all     []phrases
	matcher language.Matcher
	english phrases
}

func readLanguages() (*languages, error) {
	const folder = "console/src/languages"
	entries, err := languageFiles.ReadDir(folder)
	if err != nil {
		return nil, fmt.Errorf("read the languages: %w", err)
	}
	var l languages
	var tags []language.Tag
	for _, entry := range entries {
		p := phrases{Code: strings.TrimSuffix(entry.Name(), ".json")}
		text, err := languageFiles.ReadFile(folder + "/" + entry.Name())
		if err == nil {
			err = json.Unmarshal(text, &p.texts)
		}
		if err != nil {
			return nil, fmt.Errorf("read the language %s: %w", p.Code, err)
		}
		if p.Code == "en" {
			l.english = p
		}
		l.all, tags = append(l.all, p), append(tags, language.Make(p.Code))
	}
	l.matcher = language.NewMatcher(tags)
	return &l, nil
}

// best returns the language for the first wish that can be met, else English. A wish is written like Accept-Language.
func (l *languages) best(wishes ...string) phrases {
	for _, wish := range wishes {
		tags, _, _ := language.ParseAcceptLanguage(wish) // no tags if it cannot be read
		if _, i, confidence := l.matcher.Match(tags...); confidence != language.No {
			return l.all[i]
		}
	}
	return l.english
}

// Say returns a phrase as plain text. values are pairs of a placeholder and its replacement.
func (p phrases) Say(phrase string, values ...string) string {
	text := p.texts[phrase]
	for i := 0; i+1 < len(values); i += 2 {
		text = strings.ReplaceAll(text, "{"+values[i]+"}", values[i+1])
	}
	return text
}

func (p phrases) minutes(n int) string { return p.Say("time.minutes", "n", strconv.Itoa(n)) }

func (p phrases) weekday(t time.Time) string {
	return strings.Split(p.Say("time.weekdays"), ",")[t.Weekday()]
}

// when writes t on the clock of now: "9:05" today, with the weekday within six days, else with the date.
func (p phrases) when(t, now time.Time) string {
	t = t.In(now.Location())
	clock, day := fmt.Sprintf("%d:%02d", t.Hour(), t.Minute()), p.weekday(t)
	if t.Sub(now).Abs() > 6*24*time.Hour {
		day = p.Say("time.date", "year", t.Format("2006"), "month", t.Format("01"), "day", t.Format("02"))
	} else if t.Day() == now.Day() {
		return clock
	}
	return p.Say("time.on_day", "day", day, "time", clock)
}
