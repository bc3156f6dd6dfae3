package regions

import (
	"fmt"
	"strconv"
	"strings"
	"testing"
)

// tuned is a deployment whose servers take settings as real ones do. max_connections needs a restart, work_mem does
// not.
type tuned struct {
	primary ID
	given   map[ID]map[string]string
	allows  map[ID]int
	away    ID // it is being restarted
}

func (d *tuned) servers() (all []ServerSettings) {
	for _, id := range []ID{"a", "b", "c"} {
		given := d.given[id]
		connections := Setting{
			Name: "max_connections", Value: strconv.Itoa(d.allows[id]), Given: given["max_connections"],
		}
		if d.next(id) != d.allows[id] {
			connections.Next = strconv.Itoa(d.next(id))
		}
		s := ServerSettings{Region: id, Primary: id == d.primary, Works: id != d.away,
			Settings: []Setting{connections, {Name: "work_mem", Value: given["work_mem"], Given: given["work_mem"]}}}
		if id == d.away {
			s.Settings[0].Value, s.Settings[0].Next = "", ""
		}
		all = append(all, s)
	}
	d.away = ""
	return all
}

// next is the limit that a server's configuration files set.
func (d *tuned) next(id ID) int {
	if n, err := strconv.Atoi(d.given[id]["max_connections"]); err == nil {
		return n
	}
	return 200
}

// do takes a step and returns what is wrong with it.
func (d *tuned) do(step SettingsStep) string {
	for name, value := range step.Set {
		d.given[step.Region][name] = value
	}
	if step.Restart {
		d.away, d.allows[step.Region] = step.Region, d.next(step.Region)
		if step.Region != d.primary { // see regions/agent: a standby never starts with less
			d.allows[step.Region] = max(d.allows[step.Region], d.allows[d.primary])
		}
	}
	for id, allows := range d.allows {
		if allows < d.allows[d.primary] {
			return fmt.Sprintf("%s allows %d, less than the primary", id, allows)
		}
		if id != d.primary && d.next(d.primary) > allows {
			return fmt.Sprintf("%s allows %d, less than the primary would after a crash", id, allows)
		}
	}
	return ""
}

func TestSettingsInOrder(t *testing.T) {
	for _, test := range []struct {
		name   string
		change SettingsChange
		steps  string
		left   string
	}{
		{"what needs no restart", SettingsChange{Set: map[string]string{"work_mem": "8MB"}}, "b+ c+ a+", ""},
		{"more connections, without a restart", SettingsChange{Set: map[string]string{"max_connections": "300"}},
			"b+ c+", "restart PostgreSQL of b, c: shortline region settings max_connections=300 --restart"},
		{"more connections", SettingsChange{Set: map[string]string{"max_connections": "300"}, Restart: true},
			"b+ c+ b! wait c! wait a+", "a switchover does it"},
		{"more connections, everywhere", SettingsChange{Set: map[string]string{"max_connections": "300"},
			RestartPrimary: true}, "b+ c+ b! wait c! wait a+ a! wait", ""},
		{"fewer connections", SettingsChange{Set: map[string]string{"max_connections": "100"}, Restart: true},
			"b+ c+ a+",
			"the primary, while writes wait: shortline region settings max_connections=100 --restart-primary"},
		{"fewer connections, everywhere", SettingsChange{Set: map[string]string{"max_connections": "100"},
			RestartPrimary: true}, "b+ c+ a+ a! wait b! wait c! wait", ""},
		{"nothing", SettingsChange{Restart: true, RestartPrimary: true}, "", ""},
	} {
		d := &tuned{primary: "a", given: map[ID]map[string]string{"a": {}, "b": {}, "c": {}},
			allows: map[ID]int{"a": 200, "b": 200, "c": 200}}
		var steps []string
		for range 30 {
			step := test.change.Next(d.servers())
			if step.Region == "" {
				break
			}
			switch {
			case step.Wait != "":
				steps = append(steps, "wait")
			case step.Restart:
				steps = append(steps, string(step.Region)+"!")
			default:
				steps = append(steps, string(step.Region)+"+")
			}
			if fault := d.do(step); fault != "" {
				t.Errorf("%s: after %v %s", test.name, steps, fault)
			}
		}
		if got := strings.Join(steps, " "); got != test.steps {
			t.Errorf("%s: %s, want %s", test.name, got, test.steps)
		}
		if left := strings.Join(test.change.Left(d.servers()), "; "); !strings.Contains(left, test.left) ||
			test.left == "" && left != "" {
			t.Errorf("%s: left is %q, want %q", test.name, left, test.left)
		}
	}
}

// An absent standby blocks only the changes that would leave it behind.
func TestSettingsWithoutAStandby(t *testing.T) {
	d := &tuned{primary: "a", given: map[ID]map[string]string{"a": {}, "b": {}, "c": {}},
		allows: map[ID]int{"a": 200, "b": 200, "c": 200}}
	servers := d.servers()
	servers[1] = ServerSettings{Region: "b", Err: "no route"}
	change := SettingsChange{Set: map[string]string{"max_connections": "300", "work_mem": "it's"}, Restart: true}
	if step := change.Next(servers[:2]); step.Region != "a" || len(step.Set) != 1 || step.Set["work_mem"] == "" {
		t.Errorf("%+v", step)
	}
	want := `b does not tell its settings (no route); once it does: shortline region settings max_connections=300 ` +
		`'work_mem=it'\''s'`
	if left := change.Left(servers); len(left) != 1 || left[0] != want {
		t.Errorf("%q", left)
	}
	d.away = "b" // its agent answers, and PostgreSQL does not
	change = SettingsChange{Set: map[string]string{"max_connections": "300"}}
	for _, id := range []ID{"b", "c"} {
		d.given[id]["max_connections"], d.allows[id] = "300", 300
	}
	if left := change.Left(d.servers()); len(left) != 1 || !strings.HasPrefix(left[0], "a, the primary, has to wait") {
		t.Errorf("%q", left)
	}
}
