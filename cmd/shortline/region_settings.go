package main

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/shortline/shortline/edge/client"
	"github.com/shortline/shortline/regions"
)

const settingsHelp = `Shows or changes PostgreSQL's settings in all regions. The order of the changes
keeps each standby able to take over. These settings override --db-setting.
NAME= removes one.

Some settings need a restart. --restart restarts the standbys one at a time,
while writes continue. The primary restarts in a switchover, or with
--restart-primary, while writes wait.

If the command is interrupted, run it again to continue.`

// settingsRun is one change of settings.
type settingsRun struct {
	a              *app
	target         *target
	set            map[string]string
	restart, whole bool
	output         string
	timeout        time.Duration
}

func newRegionSettingsCommand(a *app) *cobra.Command {
	r := &settingsRun{a: a, set: map[string]string{}}
	cmd := &cobra.Command{Use: "settings [NAME=VALUE…]",
		Short: "show settings of every region's PostgreSQL, and change them", Long: settingsHelp,
		Example: "  shortline region settings work_mem=8MB\n  shortline region settings max_connections=400 --restart"}
	f := cmd.Flags()
	r.target = newAdminTarget(a, f)
	outputFlag(f, &r.output)
	f.BoolVar(&r.restart, "restart", false, "restart standbys that need it, one at a time")
	f.BoolVar(&r.whole, "restart-primary", false, "restart the primary too")
	f.DurationVar(&r.timeout, "timeout", 10*time.Minute, "how long to wait for restarts")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		for _, arg := range args {
			name, value, ok := strings.Cut(arg, "=")
			if !ok || name == "" {
				return usagef(cmd, "%q is not NAME=VALUE, such as work_mem=8MB", arg)
			}
			r.set[strings.ToLower(name)] = value
		}
		if err := checkOutput(cmd, r.output); err != nil {
			return err
		}
		if r.timeout <= 0 {
			return usagef(cmd, "--timeout must be greater than 0")
		}
		if err := r.run(cmd.Context()); err != nil {
			return fmt.Errorf("region settings: %w", err)
		}
		return nil
	}
	return cmd
}

// run asks for one step after another until nothing is left.
func (r *settingsRun) run(ctx context.Context) error {
	c, err := r.target.client(nil)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, r.timeout)
	defer cancel()
	said := ""
	for {
		out, raw, err := r.step(ctx, c)
		switch {
		case errors.Is(ctx.Err(), context.DeadlineExceeded):
			return fmt.Errorf("not done after %v; the last step was %q, and the same command goes on from there",
				r.timeout, said)
		case answered(err, http.StatusNotFound):
			return errors.New("this node is of an older version, which changes no settings: upgrade it, " +
				"or name another one as --admin-server")
		case err != nil && !answered(err, http.StatusServiceUnavailable, http.StatusGatewayTimeout):
			return r.target.explain(err)
		case err != nil: // 503 and 504 are temporary, so retry
			said = r.say(said, "the control plane has no leader")
		case out.Did.Region == "":
			return r.show(out, raw)
		default:
			said = r.say(said, stepText(out.Did))
		}
		if err == nil && out.Did.Set != nil {
			continue
		}
		select {
		case <-ctx.Done():
		case <-time.After(300 * time.Millisecond):
		}
	}
}

func (r *settingsRun) step(ctx context.Context, c *client.Client) (out regions.SettingsAnswer, raw []byte, err error) {
	var answer client.Answer
	if len(r.set) == 0 && !r.restart && !r.whole {
		answer, err = c.AdminGet(ctx, "settings", &out)
	} else {
		answer, err = c.AdminPost(ctx,
			"settings", map[string]any{"set": r.set, "restart": r.restart, "restart_primary": r.whole}, &out)
	}
	return out, answer.Raw, err
}

// answered tells whether a call failed with one of the statuses.
func answered(err error, statuses ...int) bool {
	var p *client.Problem
	return errors.As(err, &p) && slices.Contains(statuses, p.Status)
}

// say prints a progress line if it differs from the last one.
func (r *settingsRun) say(said, text string) string {
	if text != said {
		_, _ = fmt.Fprintf(r.a.stderr, "… %s\n", printable(text))
	}
	return text
}

func stepText(step regions.SettingsStep) string {
	switch {
	case step.Wait != "":
		return fmt.Sprintf("%s: waiting until %s", step.Region, step.Wait)
	case step.Restart:
		return fmt.Sprintf("%s: PostgreSQL is restarted", step.Region)
	}
	var all []string
	for name, value := range step.Set {
		all = append(all, name+"="+value)
	}
	slices.Sort(all)
	return fmt.Sprintf("%s: %s", step.Region, strings.Join(all, " "))
}

// show prints a line for each setting, and what is left to do.
func (r *settingsRun) show(out regions.SettingsAnswer, raw []byte) error {
	if r.output == "json" {
		return printRaw(r.a.stdout, raw)
	}
	t := table{head: []string{"SETTING"}, right: make([]bool, 1+len(out.Regions))}
	cells := map[string][]string{}
	for i, server := range out.Regions {
		t.head = append(t.head, string(server.Region))
		for _, s := range server.Settings {
			if cells[s.Name] == nil {
				cells[s.Name] = slices.Repeat([]string{"-"}, len(out.Regions))
			}
			text := s.Value
			if text == "" {
				text = "-"
			}
			if s.Next != "" {
				text += ", " + s.Next + " after a restart"
			}
			cells[s.Name][i] = text
		}
	}
	for _, name := range slices.Sorted(maps.Keys(cells)) {
		t.add(append([]string{name}, cells[name]...)...)
	}
	if err := t.print(r.a.stdout, terminalWidth(r.a.stdout), r.a.bold); err != nil {
		return err
	}
	for _, text := range out.Left {
		if _, err := fmt.Fprintf(r.a.stdout, "next: %s\n", printable(text)); err != nil {
			return err
		}
	}
	return nil
}
