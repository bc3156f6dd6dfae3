package agent

import (
	"strings"
	"testing"

	"github.com/shortline/shortline/regions"
)

// of returns one setting.
func of(t *testing.T, all []regions.Setting, name string) regions.Setting {
	t.Helper()
	for _, s := range all {
		if s.Name == name {
			return s
		}
	}
	t.Errorf("%s is not told: %+v", name, all)
	return regions.Setting{}
}

func TestChangeSettings(t *testing.T) {
	t.Parallel()
	w, id := alone(t)
	ctx, o, a := deadline(t), w.order(1, 1), w.all[id]
	all, err := a.Settings(ctx, o,
		map[string]string{"work_mem": "9MB", "max_connections": "70", "shared_buffers": "17MB"})
	check(t, err)
	for _, want := range []regions.Setting{{Name: "work_mem", Value: "9MB", Given: "9MB"},
		{Name: "max_connections", Value: "50", Given: "70", Next: "70"},
		{Name: "shared_buffers", Value: "16MB", Given: "17MB", Next: "17MB"}, {Name: "max_wal_senders", Value: "16"}} {
		if got := of(t, all, want.Name); got != want {
			t.Errorf("%+v, want %+v", got, want)
		}
	}

	// A refused request changes nothing.
	for name, change := range map[string]map[string]string{
		"invalid value":          {"work_mem": "10MB", "max_connections": "many"},
		"outside the valid":      {"max_connections": "999999999"},
		"unrecognized":           {"max_conections": "70"},
		"is no name":             {"work_mem = 1\nport": "1"},
		"more than one line":     {"work_mem": "1\nport = 1"},
		"promises rest on it":    {"synchronous_commit": "off"},
		"the agent sets it it":   {"synchronous_standby_names": ""},
		"what runs on the machi": {"archive_command": "touch /tmp/x"},
		"set it there, by --db":  {"shared_preload_libraries": "auto_explain"},
	} {
		if _, err := a.Settings(ctx, o, change); err == nil || !strings.Contains(err.Error(), name) {
			t.Errorf("%v: %v, want %q", change, err, name)
		}
	}

	pid := w.await(id, "primary", isPrimary).PID
	check(t, a.Restart(ctx, o))
	s := w.await(id, "restarted", func(s regions.DatabaseStatus) bool {
		return s.Role == regions.RolePrimary && s.PID != pid
	})
	if !s.Fenced || s.Err != "" {
		t.Errorf("after a restart: %+v", s)
	}
	all, err = a.Settings(ctx, o, nil)
	check(t, err)
	if got := of(t, all, "max_connections"); got.Value != "70" || got.Next != "" {
		t.Errorf("after a restart: %+v", got)
	}

	// A setting that prevents the start can be reset.
	all, err = a.Settings(ctx, o, map[string]string{"max_connections": "2", "work_mem": ""})
	check(t, err)
	if got := of(t, all, "work_mem"); got.Value != "4MB" || got.Given != "" {
		t.Errorf("taken back: %+v", got)
	}
	check(t, a.Restart(ctx, o))
	w.await(id, "down", func(s regions.DatabaseStatus) bool {
		return s.Role == regions.RoleDown && strings.Contains(s.Err, "ended by itself")
	})
	_, err = a.Settings(ctx, o, map[string]string{"max_connections": "", "shared_buffers": ""})
	check(t, err)
	w.await(id, "primary again", func(s regions.DatabaseStatus) bool { return s.Role == regions.RolePrimary })
	if got := w.query(id, "current_setting('max_connections')"); got != "50" {
		t.Errorf("taken back: %s connections", got)
	}
}
