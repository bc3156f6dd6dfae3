package agent

import (
	"strings"
	"testing"
)

// The message about a server that fails to start begins with the reason, however much is logged after it.
func TestReasonOfAnEnd(t *testing.T) {
	const at = "2026-12-01 10:00:00.000 UTC [7] "
	ends := at + "LOG:  startup process (PID 8) exited with exit code 1\n" + at +
		"LOG:  terminating any other active server processes\n" +
		at + "LOG:  shutting down due to startup process failure\n" + at + "LOG:  database system is shut down\n"
	for _, c := range []struct{ name, log, begins, ends string }{
		{"a setting of a standby", at + "LOG:  entering standby mode\n" + at +
			"FATAL:  recovery aborted because of insufficient parameter settings\n" +
			at + "DETAIL:  max_connections = 50 is a lower setting than on the primary server, " +
			"where its value was 100.\n" +
			at + "HINT:  You can restart the server after making the necessary configuration changes.\n" + at +
			"FATAL:  the database system is starting up\n" + ends,
			"FATAL:  recovery aborted", "configuration changes."},
		{"memory, with a hint of several lines",
			at + "FATAL:  could not map anonymous shared memory: Cannot allocate memory\n" + at +
				"HINT:  This error usually means\n\tthat there is too little.\n" +
				at + "LOG:  database system is shut down\n", "FATAL:  could not map", "that there is too little."},
		{"it was killed", at + "FATAL:  password authentication failed for user \"x\"\n" + at +
			"LOG:  startup process (PID 8) was terminated by signal 9: Killed\n" + ends,
			"LOG:  startup process (PID 8) was terminated", "is shut down"},
		{"it was stopped, and does not start",
			at + "FATAL:  terminating connection due to administrator command\n" + at + "LOG:  shutting down\n" +
				at + "LOG:  checkpoint starting: shutdown immediate\n" + at + "LOG:  checkpoint complete\n" + at +
				"LOG:  database system is shut down\n" +
				"postgres: superuser_reserved_connections (3) must be less than max_connections (2)\n",
			"LOG:  shutting down", "max_connections (2)"},
		{"no reason is there", "one\ntwo\nthree\nfour\nfive\nsix\n", "two", "six"},
		{"nothing is there", "", "", ""},
	} {
		got := reason(c.log)
		if !strings.HasPrefix(strings.TrimPrefix(got, at), c.begins) || !strings.HasSuffix(got, c.ends) {
			t.Errorf("%s: %q", c.name, got)
		}
	}
}
