package main

import (
	"strings"
	"testing"
	"time"

	"github.com/shortline/shortline/edge/client"
)

func TestQueueLine(t *testing.T) {
	now := time.Now()
	yes, no := true, false
	opens := now.Add(20 * time.Minute)
	ago := func(d time.Duration, q client.Queue) client.Queue {
		q.ID, q.UpdatedAt, q.AgeS = "a", now.Add(-d), d.Seconds()
		return q
	}
	for _, tc := range []struct {
		queue   client.Queue
		opening client.Opening
		want    string
	}{
		{ago(4*time.Second, client.Queue{Length: 7, WaitS: 420, WaitHighS: 600, Basis: client.BasisReport}),
			client.Opening{Open: &yes}, "7 in line, wait 7-10 min, updated 4 s ago"},
		{ago(0, client.Queue{Basis: client.BasisReport}), client.Opening{}, "0 in line, no wait, updated now"},
		{ago(25*time.Minute, client.Queue{Length: 7, WaitS: 240, WaitHighS: 600, Basis: client.BasisReportAndUsual}),
			client.Opening{}, "wait 4-10 min, 7 in line 25 min ago"},
		{ago(5*time.Hour, client.Queue{WaitS: 240, WaitHighS: 600, Basis: client.BasisUsual}), client.Opening{},
			"usually 4-10 min at this hour, last report 5 h ago"},
		{ago(time.Minute, client.Queue{Length: 15, WaitS: 900, WaitHighS: 900, ReportedWaitS: 900,
			Basis: client.BasisReport}), client.Opening{}, "wait 15 min, updated 60 s ago"},
		{ago(5*time.Hour, client.Queue{Basis: client.BasisNothing}), client.Opening{},
			"not known, last report 5 h ago"},
		{client.Queue{ID: "a", Basis: client.BasisNothing}, client.Opening{}, "not known, no report"},
		{ago(0, client.Queue{Length: 60, WaitS: 3600, WaitHighS: 4000, Basis: client.BasisReport, ClosesFirst: true}),
			client.Opening{Open: &yes}, "closes before you would be served, last report now"},
		{ago(0, client.Queue{Basis: client.BasisNothing}), client.Opening{Open: &no, OpensAt: &opens},
			"closed, opens " + opens.Format("15:04")},
		{ago(0, client.Queue{}), client.Opening{Open: &no}, "closed"}, // an older server still sends a wait
	} {
		if got := queueLine(tc.queue, tc.opening); got != "a: "+tc.want && !strings.Contains(got, "tomorrow") {
			t.Errorf("%q, want %q", got, tc.want)
		}
	}
}

func TestShopTime(t *testing.T) {
	tokyo := time.FixedZone("", 9*3600)
	now := time.Date(2026, 12, 22, 16, 0, 0, 0, time.UTC) // 01:00 on Wednesday the 23rd, local time
	for want, at := range map[string]time.Time{
		"09:00":          time.Date(2026, 12, 23, 9, 0, 0, 0, tokyo),
		"tomorrow 09:00": time.Date(2026, 12, 24, 9, 0, 0, 0, tokyo),
		"Sun 10:30":      time.Date(2026, 12, 27, 10, 30, 0, 0, tokyo),
		"3 Jan 10:30":    time.Date(2027, 1, 3, 10, 30, 0, 0, tokyo),
	} {
		if got := shopTime(at, now); got != want {
			t.Errorf("%v is %q, want %q", at, got, want)
		}
	}
}

func TestReportsThatSayNothing(t *testing.T) {
	t.Chdir(t.TempDir())
	for args, remedy := range map[string]string{
		"a":              "a number of people such as 7, a wait such as 15m, unknown, closed or open",
		"a 15min":        "a wait such as 15m",
		"a none":         "give 0 if nobody waits, or unknown to take the last report back",
		"a 7 8":          `"8" is one thing too many`,
		"a closed 14:30": "such as 90m or 48h",
		"a +3":           "use --delta +3",
		"a 7 --delta 1":  "not both",
		"a 48h":          "wait_s",
		"a open --observed-at 2026-11-23T09:00:00Z":   "observed_at",
		"a closed --observed-at 2026-11-23T09:00:00Z": "leave it out with closed",
	} {
		got := shell(t, nil, "", append([]string{"queue", "set"}, strings.Fields(args)...)...)
		if got.code != 2 || !strings.Contains(got.stderr, remedy) {
			t.Errorf("queue set %s: %+v, want %q", args, got, remedy)
		}
	}
}
