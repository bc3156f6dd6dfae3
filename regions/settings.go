package regions

import (
	"context"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// Setting is one setting of a region's PostgreSQL.
type Setting struct {
	Name  string `json:"name" doc:"PostgreSQL's name for the setting"`
	Value string `json:"value,omitempty" doc:"The value in force, while the server runs"`
	Given string `json:"given,omitempty" doc:"The value that a change or ALTER SYSTEM gave it"`
	Next  string `json:"next,omitempty" doc:"The value after a restart, where one is needed"`
}

// Configurer is a Database whose PostgreSQL settings can be changed.
type Configurer interface {
	// Settings changes settings. The value "" resets one. It returns all settings that were ever changed, and those
	// that a standby needs. A change is in effect on return, unless it needs a restart. If one setting is refused, none
	// changes.
	Settings(ctx context.Context, o Order, change map[string]string) ([]Setting, error)
	// Restart restarts the server. It returns when the restart has begun.
	Restart(ctx context.Context, o Order) error
}

// ServerSettings are the settings of one region's server.
type ServerSettings struct {
	Region   ID        `json:"region" doc:"The region's name"`
	Primary  bool      `json:"primary" doc:"It is the primary"`
	Works    bool      `json:"works" doc:"It is the primary, or follows it"`
	Settings []Setting `json:"settings" nullable:"true" doc:"Its settings; empty or null if not known"`
	Err      string    `json:"err,omitempty" doc:"Why they are not known, or why it does not work"`
}

// SettingsChange is a request to change the settings of all regions' servers.
type SettingsChange struct {
	Set map[string]string `json:"set,omitempty"`
	// Restart restarts the standbys that need it, one at a time. RestartPrimary also restarts the primary.
	Restart        bool   `json:"restart,omitempty"`
	RestartPrimary bool   `json:"restart_primary,omitempty"`
	By             string `json:"by"`
}

// SettingsStep is one action on a region's settings. The zero value means that there is nothing to do.
type SettingsStep struct {
	Region  ID                `json:"region,omitempty" doc:"The region of this step"`
	Set     map[string]string `json:"set,omitempty" doc:"The values that are set, by name"`
	Restart bool              `json:"restart,omitempty" doc:"Its server is restarted"`
	Wait    string            `json:"wait,omitempty" doc:"What the change waits for"`
}

// SettingsAnswer tells what was done, and how things were before.
type SettingsAnswer struct {
	Did     SettingsStep     `json:"did" doc:"The step that this call took; empty if none"`
	Regions []ServerSettings `json:"regions" doc:"Every region's settings before that step"`
	Left    []string         `json:"left" doc:"What is left to do, in words"`
}

// neededSettings must be at least as high on a standby as on its primary.
var neededSettings = []string{"max_connections", "max_locks_per_transaction", "max_prepared_transactions",
	"max_wal_senders", "max_worker_processes"}

func (s ServerSettings) of(name string) Setting {
	i := slices.IndexFunc(s.Settings, func(one Setting) bool { return one.Name == name })
	if i < 0 {
		return Setting{Name: name}
	}
	return s.Settings[i]
}

// less compares numbers. Any other text counts as 0.
func less(a, b string) bool {
	x, _ := strconv.Atoi(a)
	y, _ := strconv.Atoi(b)
	return x < y
}

// waits tells whether a restart would apply a pending setting. A standby does not lower a needed setting before the
// primary has.
func (s ServerSettings) waits(primary ServerSettings) bool {
	return slices.ContainsFunc(s.Settings, func(one Setting) bool {
		return one.Next != "" &&
			(s.Primary || !slices.Contains(neededSettings, one.Name) || !less(one.Next, primary.of(one.Name).Value))
	})
}

// Next returns the next step. A needed setting is raised at all standbys first, and lowered at the primary first.
// Servers restart one at a time, and only while the others work.
func (c SettingsChange) Next(servers []ServerSettings) SettingsStep {
	standbys, primary := primaryLast(servers)
	for _, s := range append(standbys, primary) {
		set := map[string]string{}
		for name, value := range c.Set {
			if s.of(name).Given != value && !(s.Primary && early(name, value, standbys)) {
				set[name] = value
			}
		}
		if len(set) > 0 && len(s.Settings) > 0 {
			return SettingsStep{Region: s.Region, Set: set}
		}
	}
	if !c.Restart && !c.RestartPrimary {
		return SettingsStep{}
	}
	for _, s := range append(standbys, primary) {
		if !s.waits(primary) || s.Primary && !c.RestartPrimary {
			continue
		}
		for _, other := range servers {
			if other.Region != s.Region && !other.Works {
				return other.await()
			}
		}
		return SettingsStep{Region: s.Region, Restart: true}
	}
	for _, s := range servers {
		if !s.Works {
			return s.await()
		}
	}
	return SettingsStep{}
}

func (s ServerSettings) await() SettingsStep {
	return SettingsStep{Region: s.Region, Wait: strings.TrimSuffix("it works again: "+s.Err, ": ")}
}

func primaryLast(servers []ServerSettings) (standbys []ServerSettings, primary ServerSettings) {
	for _, s := range servers {
		if s.Primary {
			primary = s
		} else {
			standbys = append(standbys, s)
		}
	}
	return standbys, primary
}

// early tells whether a primary would get more than a standby allows.
func early(name, value string, standbys []ServerSettings) bool {
	return slices.Contains(neededSettings, name) && slices.ContainsFunc(standbys, func(s ServerSettings) bool {
		return less(s.of(name).Value, value)
	})
}

// Left tells the operator what remains to do when Next has no more steps.
func (c SettingsChange) Left(servers []ServerSettings) []string {
	standbys, primary := primaryLast(servers)
	left := []string{}
	var waiting []ID
	for _, s := range servers {
		if len(s.Settings) == 0 {
			left = append(left, fmt.Sprintf("%s does not tell its settings (%s); once it does: %s",
				s.Region, s.Err, c.command("")))
		}
	}
	for _, s := range standbys {
		if s.waits(primary) {
			waiting = append(waiting, s.Region)
		}
	}
	switch {
	case len(waiting) > 0:
		left = append(left, fmt.Sprintf("restart PostgreSQL of %s: %s", joined(waiting), c.command("--restart")))
	case len(left) > 0: // the primary has its turn after that
	case c.holds(primary):
		left = append(left, fmt.Sprintf("%s, the primary, has to wait until every standby allows as much: %s",
			primary.Region, c.command("--restart")))
	case !primary.waits(primary):
	case slices.ContainsFunc(primary.Settings, func(s Setting) bool {
		return less(s.Next, s.Value) && s.Next != "" && slices.Contains(neededSettings, s.Name)
	}):
		left = append(left, fmt.Sprintf("restart PostgreSQL of %s, the primary, while writes wait: %s",
			primary.Region, c.command("--restart-primary")))
	default:
		left = append(left,
			fmt.Sprintf("restart PostgreSQL of %s, the primary: a switchover does it (shortline region switchover "+
				"--to REGION), or while writes wait: %s", primary.Region, c.command("--restart-primary")))
	}
	return left
}

// holds tells whether a server has yet to get some of the settings.
func (c SettingsChange) holds(s ServerSettings) bool {
	for name, value := range c.Set {
		if s.of(name).Given != value {
			return true
		}
	}
	return false
}

var plainArgument = regexp.MustCompile(`^[\w.=/:,%+-]+$`)

// command is what to type for the same settings.
func (c SettingsChange) command(flag string) string {
	text := "shortline region settings"
	for _, name := range slices.Sorted(maps.Keys(c.Set)) {
		argument := name + "=" + c.Set[name]
		if !plainArgument.MatchString(argument) {
			argument = "'" + strings.ReplaceAll(argument, "'", `'\''`) + "'"
		}
		text += " " + argument
	}
	return strings.TrimSpace(text + " " + flag)
}
