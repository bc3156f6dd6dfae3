package openinghours

import (
	"strings"
	"testing"

	"github.com/shortline/shortline"
)

type reading struct{ text, want string }

func testRead(t *testing.T, readings []reading) {
	t.Helper()
	for _, c := range readings {
		if got, err := Read(c.text); err != nil || got != c.want {
			t.Errorf("Read(%q) = %q, %v, want %q", c.text, got, err, c.want)
		}
		sound(t, c.text, func() (string, error) { return Read(c.text) })
	}
}

// An unambiguous text that ParseHours accepts is returned unchanged.
func TestReadUnchanged(t *testing.T) {
	for _, text := range []string{
		"24/7", "Mo-Fr 08:00-18:00; PH off", "mo-FR 6:00-21:00 ;", "Mo,Tu,We 09:00-17:00", "Mo-Su", "off",
		"18:00-02:00", "Fr 22:00-5:00", "08:00-02:00", "10:00-05:00", "Mo 00:00-00:00",
		"Mo-Th 9:00-22:00; Fr 9:00-1:00",
		"Mo-Fr 08:00-18:00; 12:00-13:00 off", "Mo-Fr 08:00-12:00; We 14:00-18:00", "PH 10:00-12:00; 08:00-18:00",
		"Mo-Fr 08:00-12:00, We 14:00-18:00", "Mo 12:00-15:00; Mo 18:00-24:00 off", "Mar 09:00-19:00", "Sa 17:00+",
		"2026-2030 Mo 08:00-18:00", "2030", "2024-2026", "2030 Dec 24-2031 Jan 6 off", "week 1-53/2 Mo 08:00-18:00",
		`"by appointment"`, `Mo-Fr 08:00-12:00 || "9:00-5:00; 14:00-18:00"`, "Th[1,3] 10:00-12:00",
	} {
		testRead(t, []reading{{text, text}})
	}
}

func TestReadTimes(t *testing.T) {
	testRead(t, []reading{
		{"9am-5pm", "09:00-17:00"},
		{"9:00 AM – 5:00 PM", "09:00-17:00"},
		{"9 a.m. to 5 p.m.", "09:00-17:00"},
		{"8:30a-5:30p", "08:30-17:30"},
		{"9-5pm", "09:00-17:00"},
		{"9am-5", "09:00-17:00"},
		{"5:00 – 10:00 PM", "17:00-22:00"},
		{"11 AM – 2 PM, 7 – 10 PM", "11:00-14:00,19:00-22:00"},
		{"10am-12pm, 3-5", "10:00-12:00,15:00-17:00"},
		{"noon - 5pm", "12:00-17:00"},
		{"12pm-12am", "12:00-24:00"},
		{"6 AM - midnight", "06:00-24:00"},
		{"11am-2am", "11:00-02:00"},
		{"9am-5am", "09:00-29:00"},
		{"10am-10am", "10:00-34:00"},
		{"5pm until late", "17:00+"},
		{"9-5", "09:00-17:00"},
		{"9-12, 2-5", "09:00-12:00,14:00-17:00"},
		{"9-17", "09:00-17:00"},
		{"9-11 Uhr", "09:00-11:00"},
		{"09.00-12.00", "09:00-12:00"},
		{"9h30-18h", "09:30-18:00"},
		{"9 h 30 à 18 h", "09:30-18:00"},
		{"9 Uhr bis 18 Uhr", "09:00-18:00"},
		{"dalle 9 alle 18", "09:00-18:00"},
		{"das 9h às 18h", "09:00-18:00"},
		{"9.00 tot 17.30 uur", "09:00-17:30"},
		{"0900-1700", "09:00-17:00"},
		{"1000-2200", "10:00-22:00"},
		{"1000-1200,1400-1800", "10:00-12:00,14:00-18:00"},
		{"1900-2300 Fr-Sa", "Fr-Sa 19:00-23:00"},
		{"09:00:00-17:00:00", "09:00-17:00"},
		{"09:00~17:00", "09:00-17:00"},
		{"9-12 + 14-18 Uhr", "09:00-12:00,14:00-18:00"},
		{"Open 24 hours", "24/7"},
		{"24h", "24/7"},
		{"24h/24 7j/7", "24/7"},
		{"daily 00:00-23:59", "24/7"},
		{"x", "off"},
	})
}

func TestReadDays(t *testing.T) {
	testRead(t, []reading{
		{"Mo-Fr 08-21", "Mo-Fr 08:00-21:00"},
		{"M-F 9-5", "Mo-Fr 09:00-17:00"},
		{"daily 09:00-18:00", "Mo-Su 09:00-18:00"},
		{"weekdays 9-5, weekends 10-4", "Mo-Fr 09:00-17:00; Sa-Su 10:00-16:00"},
		{"Mon, Wed & Fri 9am - 5pm", "Mo,We,Fr 09:00-17:00"},
		{"9-5 Mon-Fri, 10-2 Sat", "Mo-Fr 09:00-17:00; Sa 10:00-14:00"},
		{"Mon-Fri 9-5, closed Sunday", "Mo-Fr 09:00-17:00; Su off"},
		{"daily 9-18, Sunday closed", "Mo-Sa 09:00-18:00; Su off"},
		{"Mo-Fr 9am-5pm or by appointment", `Mo-Fr 09:00-17:00 || "by appointment"`},
		{"Monday: 9:00 AM – 5:00 PM", "Mo 09:00-17:00"},
		{"Monday: 9:00 AM – 5:00 PM, Tuesday: 9:00 AM – 12:00 PM, 1:00 – 5:00 PM, Wednesday: Closed",
			"Mo 09:00-17:00; Tu 09:00-12:00,13:00-17:00; We off"},
		{"Monday\n9 AM–5 PM\nTuesday\nOpen 24 hours", "Mo 09:00-17:00; Tu 00:00-24:00"},
		{"<b>Mo</b> 9-17<br/>Di 9&ndash;17 | Mi 9-12", "Mo-Tu 09:00-17:00; We 09:00-12:00"},
		{"Monday: 9-12; Monday: 14-18", "Mo 09:00-12:00,14:00-18:00"},
		{"Mo-Fr 8-12 Uhr, Mo-Do 14-17 Uhr", "Mo-Th 08:00-12:00,14:00-17:00; Fr 08:00-12:00"},
		{"Lun-Ven 09:00-19:00", "Mo-Fr 09:00-19:00"},
		{"Lun 09:00-19:00, Mar 09:00-19:00, Mer 10:00-12:00", "Mo-Tu 09:00-19:00; We 10:00-12:00"},
		{"Mar 9h-19h", "Mar 09:00-19:00"}, // alone it is March
		{"Mo-Fr 09:00-18:00, So 10:00-12:00", "Mo-Fr 09:00-18:00; Su 10:00-12:00"},
		{"Di-Sa 10-18", "Tu-Sa 10:00-18:00"},
		{"Ma-Sa 10h-18h", "Tu-Sa 10:00-18:00"},
		{"ma t/m za 10-18", "Mo-Sa 10:00-18:00"},
		{"L-V 9-14, 17-20", "Mo-Fr 09:00-14:00,17:00-20:00"},
		{"2ª a 6ª-feira 9h-18h", "Mo-Fr 09:00-18:00"},
		{"Sonn- und Feiertage 10-12 Uhr", "Su,PH 10:00-12:00"},
		{"lundi 9h-18h, jours fériés fermé", "Mo 09:00-18:00; PH off"},
		{"Mo-Fr 9am-5pm; Dec 24-26 closed", "Mo-Fr 09:00-17:00; Dec 24-26 off"},
		{"24. Dez. 9-12 Uhr, Mo-Fr 9-18 Uhr", "Mo-Fr 09:00-18:00; Dec 24 09:00-12:00"},
		{"2030-12-24: 07:00-13:00, 2030-12-25: x", "2030 Dec 24 07:00-13:00; 2030 Dec 25 off"},
		{"10-18 Apr-Sep; 8-16 Oct-Mar; Mo closed", "Apr-Sep 10:00-18:00; Oct-Mar 08:00-16:00; Mo off"},
		{"Jun-Aug Mo-Fr 9-17, Sa 9-12", "Jun-Aug Mo-Fr 09:00-17:00; Jun-Aug Sa 09:00-12:00"},
		{`"Mo-Fr 09:00-17:00"`, "Mo-Fr 09:00-17:00"},
	})
}

func TestReadNothing(t *testing.T) {
	for _, text := range []string{
		"", " ", "-", "--", "?", "N/A", "#N/A", "n.a.", "unknown", "TBD", "null", "k. A.", "(none)",
	} {
		testRead(t, []reading{{text, ""}})
	}
}

func TestReadFaults(t *testing.T) {
	for _, c := range []reading{
		{"9:00-5:00", "write 09:00-17:00, or 09:00-29:00 if it closes the next day"},
		{"09:00-05:00", "write 09:00-17:00"},
		{"Mo-Fr 9:00-12:00, 1:00-5:00", "write 13:00-17:00, or 01:00-05:00"},
		{"7-11", "write 07:00-23:00, or 07:00-11:00"},
		{"8-10pm", "write 08:00-22:00, or 20:00-22:00"},
		{"12am-8pm", "write 12:00-20:00, or 00:00-20:00"},
		{"Mo-Fr 09:00-12:00; 14:00-18:00", "write a comma, as in Mo-Fr 09:00-12:00,14:00-18:00"},
		{"Mo-Fr 09:00-12:00; Mo-Fr 14:00-18:00", "write a comma, as in Mo-Fr 09:00-12:00,14:00-18:00"},
		{"Mo-Fr 9-12; 14-18", "write a comma, as in Mo-Fr 9-12,14-18"},
		{"Sa 10:00-16:00; 09:00-17:00", "write the days before it"},
		{"Mo-Fr 8-12 Uhr; Mi 14-18 Uhr", "as in We 08:00-12:00,14:00-18:00"},
		{"Jun-Aug 9-20; Sa 9-12", "write the months before it"},
		{"Ma 9-17", "write Tu or Mo"},
		{"Mo.Fr 9-17", `"Mo.Fr" can be two days or all between them`},
		{"werktags 9-18", "write Mo-Fr or Mo-Sa"},
		{"by appointment", `"by appointment" names no times: write days and times such as Mo-Fr 09:00-17:00`},
		{"call us", `cannot read "call us": write days and times`},
		{"durchgehend geöffnet", "names no times"},
		{"Monday 9-17, Tuesday", `"Tuesday" has no times`},
		{"Mo 9 Uhr", `"9" has no closing time`},
		{"Su 9:00 AM, 11:00 AM", `"9:00 AM" has no closing time`},
		{"Mo 9-45", "write times from 00:00 to 24:00"},
		{"08:30-17:00 (10:00-14:00 Sunday)", "overlap"},
		{strings.Repeat("9", MaxTextBytes+1), "is 8193 bytes long, at most 8192 are read"},
		{strings.Repeat("Dec 24 9-12, Dec 25 x, ", 60), "when written out, at most 1024 are allowed"},
	} {
		if got, err := Read(c.text); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("Read(%.60q) = %q, %v, want an error with %q", c.text, got, err, c.want)
		}
	}
}

// Syntax that only opening_hours has is left to ParseHours, whether it accepts it or not.
func TestReadSpecial(t *testing.T) {
	for _, text := range []string{"sunrise-sunset", "Mo-Fr 08:00-sunset", "easter off", "Mo[1] +2 days 09:00-17:00",
		"2030-2032 8.00-17.00"} {
		_, want := shortline.ParseHours(text)
		got, err := Read(text)
		if want == nil && (got != text || err != nil) || want != nil && (err == nil || err.Error() != want.Error()) {
			t.Errorf("Read(%q) = %q, %v; ParseHours says %v", text, got, err, want)
		}
	}
}

func TestWeek(t *testing.T) {
	const long, short = "07:00-18:00", "08:00-16:00"
	for _, c := range []struct {
		days [7]string
		want string
	}{
		{[7]string{long, long, long, long, long, short, "x"}, "Mo-Fr 07:00-18:00; Sa 08:00-16:00; Su off"},
		{[7]string{"9-5", long, long, "9am-5pm", "9-5"}, "Mo 09:00-17:00; Tu-We 07:00-18:00; Th-Fr 09:00-17:00"},
		{[7]string{"07:00-12:00, 13:00-19:00", "", "-", "n/a", "24h", "", "Closed"},
			"Mo 07:00-12:00,13:00-19:00; Fr 00:00-24:00; Su off"},
		{[7]string{"10am-12pm, 3-5", "closed", "10:00-5:00", "24hr", "10am-5pm", "1pm-4pm", "10-1, 2-4"},
			"Mo 10:00-12:00,15:00-17:00; Tu off; We 10:00-17:00; Th 00:00-24:00; Fr 10:00-17:00; Sa 13:00-16:00; " +
				"Su 10:00-13:00,14:00-16:00"},
		{[7]string{`{"open":"09:00","close":"17:00"}`, `["09:00-12:00","13:00-17:00"]`, "[]"},
			"Mo 09:00-17:00; Tu 09:00-12:00,13:00-17:00; We off"},
		{[7]string{"24h", "24h", "24h", "24h", "24h", "24h", "00:00-23:59"}, "24/7"},
		{[7]string{}, ""},
	} {
		if got, err := Week(c.days); err != nil || got != c.want {
			t.Errorf("Week(%q) = %q, %v, want %q", c.days, got, err, c.want)
		}
	}
	for text, want := range map[string]string{
		"ask":              `Wednesday: cannot read "ask"`,
		"9:00-5:00":        `Wednesday: "9:00-5:00" can mean two things: write 09:00-17:00`,
		"Mo-Fr 9-17":       "Wednesday: write only the hours of this day",
		"09:00-12:00 || x": "Wednesday: write only the hours of this day",
	} {
		if got, err := Week([7]string{2: text}); err == nil || !strings.HasPrefix(err.Error(), want) {
			t.Errorf("Week with Wednesday %q: %q, %v, want %q", text, got, err, want)
		}
	}
}
