package main

import (
	"bufio"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/url"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"golang.org/x/term"

	"github.com/shortline/shortline/edge/client"
	"github.com/shortline/shortline/regions"
)

const regionHelp = `Shows the regions, moves the primary, and takes regions out of service.

Each command shows its plan and asks before it acts. --yes skips the question,
and --dry-run only shows the plan. A refusal names the rule behind it. You can
override some rules with --force RULE and a --reason. You must then type the
region's name, or give it as --confirm. The history records all of this.`

func newRegionCommand(a *app) *cobra.Command {
	cmd := &cobra.Command{Use: "region", Short: "show regions, and move the primary", Long: regionHelp}
	verbs := []verbSpec{
		{verb: regions.VerbDrain, use: "drain REGION", short: "take a region out of service", arg: true,
			long: "Sends the region's clients elsewhere, and removes it from the sync set. You\n" +
				"cannot drain the last active region, or the primary: switch over first."},
		{verb: regions.VerbUndrain, use: "undrain REGION", short: "put a region back into service", arg: true,
			long: "Puts a drained region back into service, and lets one that came back from a\n" +
				"failure become primary again."},
		{verb: regions.VerbSwitchover, use: "switchover --to REGION", short: "move the primary, without loss", to: true,
			long: "Moves the primary to another region that is caught up. Writes wait for less than a\nsecond, " +
				"plus some round trips between the regions; nothing is lost. A step that\ntakes too long rolls back."},
		{verb: regions.VerbFailover, use: "failover --to REGION",
			short: "replace a primary that is gone", to: true,
			long: "Makes another region primary without the old one. Every standby that may have\n" +
				"confirmed a write must answer. --allow-data-loss ignores silent ones. That may\n" +
				"lose acknowledged writes, so you must type the region's name. Without it, a\n" +
				"standby that has more WAL than REGION becomes primary instead, and the command\n" +
				"says so with an error."},
		{verb: regions.VerbRebuild, use: "rebuild REGION", short: "copy a region's database again from the primary",
			arg: true,
			long: "Replaces a damaged or stuck standby with a new copy of the primary. The agent\n" +
				"first saves writes that only the standby has, in its folder lost. It deletes the\n" +
				"old data after the copy; or before, if space is short and the primary has all of\n" +
				"it."},
		{verb: regions.VerbPause, use: "pause", short: "pause automatic failovers",
			long: "Stops automatic failovers and practice switchovers until \"shortline region resume\"."},
		{verb: regions.VerbResume, use: "resume", short: "resume automatic failovers",
			long: "Ends what \"shortline region pause\" began."},
		{verb: regions.VerbAck, use: "ack", short: "acknowledge the last automatic failover",
			long: "Acknowledges the last automatic failover. Otherwise there is no second automatic\n" +
				"failover for an hour."},
	}
	cmd.AddCommand(newRegionListCommand(a), newRegionExplainCommand(a), newRegionHistoryCommand(a),
		newRegionWatchCommand(a), newRegionSettingsCommand(a))
	for _, v := range verbs {
		cmd.AddCommand(v.command(a))
	}
	return cmd
}

// outputFlag binds -o.
func outputFlag(f *pflag.FlagSet, out *string) {
	f.StringVarP(out, "output", "o", "table", "`format`: table or json")
}

func checkOutput(cmd *cobra.Command, out string) error {
	if out != "table" && out != "json" {
		return usagef(cmd, "-o must be table or json, not %q", out)
	}
	return nil
}

// verbSpec is one of the verbs as a command.
type verbSpec struct {
	verb             regions.VerbName
	use, short, long string
	arg, to          bool // its region is an argument, or --to
}

// verbRun is one run of a verb, with its flags.
type verbRun struct {
	verbSpec
	a                        *app
	target                   *target
	region                   string
	reason, output, confirm  string
	force                    []string
	dryRun, yes, wait, lossy bool
	timeout                  time.Duration
	plan                     regions.Plan // from the dry run
	server                   int          // PID of the database before a rebuild
	rebuilding               bool
}

func (v verbSpec) command(a *app) *cobra.Command {
	r := &verbRun{verbSpec: v, a: a}
	cmd := &cobra.Command{Use: v.use, Short: v.short, Long: v.long, Args: cobra.NoArgs}
	if v.arg {
		cmd.Args = cobra.ExactArgs(1)
	}
	f := cmd.Flags()
	r.target = newAdminTarget(a, f)
	outputFlag(f, &r.output)
	f.StringVar(&r.reason, "reason", "", "`text` for the history")
	f.BoolVar(&r.dryRun, "dry-run", false, "only show what would happen")
	f.BoolVar(&r.yes, "yes", false, "do not ask before acting")
	f.BoolVar(&r.wait, "wait", true, "wait until it is done")
	f.DurationVar(&r.timeout, "timeout", 2*time.Minute, "how long to wait")
	if v.arg || v.to {
		f.StringSliceVar(&r.force, "force", nil, "`rule` to override; repeatable")
		f.StringVar(&r.confirm, "confirm", "", "the region's `name`, instead of typing it when you force")
	}
	if v.to {
		f.StringVar(&r.region, "to", "", "`region` that becomes primary")
	}
	if v.verb == regions.VerbFailover {
		f.BoolVar(&r.lossy, "allow-data-loss", false, "ignore silent regions that may have confirmed writes")
	}
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if v.arg {
			r.region = args[0]
		}
		if err := r.check(cmd); err != nil {
			return err
		}
		if err := r.run(cmd.Context()); err != nil {
			return fmt.Errorf("region %s: %w", r.name(), err)
		}
		return nil
	}
	return cmd
}

func (r *verbRun) check(cmd *cobra.Command) error {
	if err := checkOutput(cmd, r.output); err != nil {
		return err
	}
	if r.arg || r.to {
		if r.region == "" {
			return usagef(cmd, "--to is missing: name the region that is to become primary")
		}
		if _, err := regions.ParseID(r.region); err != nil {
			return usagef(cmd, "%w", err)
		}
	}
	for _, rule := range r.force {
		if !regions.Rule(rule).Forceable() {
			return usagef(cmd, "--force %s: that rule cannot be overridden; those that can: %s",
				rule, joinRules(regions.Forceables()))
		}
	}
	if len(r.force) > 0 && r.reason == "" {
		return usagef(cmd, "--force needs a --reason, for the history")
	}
	if r.timeout <= 0 {
		return usagef(cmd, "--timeout must be greater than 0")
	}
	return nil
}

func joinRules(rules []regions.Rule) string { return strings.Join(as[string](rules), ", ") }

// request returns the path and body of the request.
func (r *verbRun) request(dryRun bool) (string, map[string]any) {
	body := map[string]any{}
	set := func(name string, value any, on bool) {
		if on {
			body[name] = value
		}
	}
	set("reason", r.reason, r.reason != "")
	set("dry_run", true, dryRun)
	set("force", r.force, len(r.force) > 0)
	set("confirm", r.confirm, r.confirm != "")
	set("to", r.region, r.to)
	set("allow_data_loss", true, r.lossy)
	if r.arg {
		return "regions/" + url.PathEscape(r.region) + "/" + string(r.verb), body
	}
	return string(r.verb), body
}

// run gets the plan, shows it, asks for confirmation, acts, and waits.
func (r *verbRun) run(ctx context.Context) error {
	c, err := r.target.client(nil)
	if err != nil {
		return err
	}
	var plan regions.Outcome
	path, body := r.request(true)
	answer, err := c.AdminPost(ctx, path, body, &plan)
	if err != nil {
		return r.target.explain(err)
	}
	switch {
	case r.dryRun && r.output == "json":
		err = printRaw(r.a.stdout, answer.Raw)
	case r.dryRun:
		err = printPlan(r.a.stdout, plan)
	}
	if err != nil {
		return err
	}
	if r.dryRun || !plan.Accepted {
		return refusedBy(plan)
	}
	if err := r.ask(plan); err != nil {
		return err
	}
	if r.verb == regions.VerbRebuild {
		var before regions.Cluster
		if _, err := c.AdminGet(ctx, "cluster", &before); err != nil {
			return r.target.explain(err)
		}
		if d := r.within(before).Database; d != nil {
			r.server = d.PID
		}
	}
	var out regions.Outcome
	r.plan = plan.Plan
	path, body = r.request(false)
	if answer, err = c.AdminPost(ctx, path, body, &out); errors.Is(err, context.Canceled) {
		return errors.New("interrupted while it was being asked for: it may have begun; shortline region history tells")
	} else if err != nil {
		return r.target.explain(err)
	}
	if r.wait {
		waiting, cancel := context.WithTimeout(ctx, r.timeout)
		defer cancel()
		return r.await(waiting, c, out, answer.Raw)
	}
	if r.output == "json" {
		return printRaw(r.a.stdout, answer.Raw)
	}
	return r.say("%s is under way", r.name())
}

// name is the verb with its region.
func (r *verbRun) name() string { return strings.TrimSpace(string(r.verb) + " " + r.region) }

func (r *verbRun) say(format string, args ...any) error {
	_, err := fmt.Fprintf(r.a.stdout, format+"\n", args...)
	return err
}

// refusedBy returns an error with the rules that block a verb, or nil if it is accepted.
func refusedBy(out regions.Outcome) error {
	if out.Accepted {
		return nil
	}
	var text []string
	for _, b := range out.Blockers {
		line := b.Error()
		if b.Rule.Forceable() {
			line += ", which --force " + string(b.Rule) + " overrides"
		}
		text = append(text, line)
	}
	return errors.New(printable(strings.Join(text, "; ")))
}

// ask gets the user's confirmation. A forced verb needs the region's name, even with --yes.
func (r *verbRun) ask(plan regions.Outcome) error {
	forced := len(r.force) > 0 || r.lossy
	if forced && r.confirm != "" && r.confirm != r.region {
		return fmt.Errorf("--confirm says %q, the region is %q", r.confirm, r.region)
	}
	if r.yes && !forced || forced && r.confirm != "" && r.yes {
		return nil
	}
	in, ok := r.a.stdin.(*os.File)
	if !ok || !term.IsTerminal(int(in.Fd())) {
		if forced {
			return errors.New("nobody is there to type the region's name; give it as --confirm, with --yes")
		}
		return errors.New("nobody is there to ask; say --yes")
	}
	if err := printPlan(r.a.stderr, plan); err != nil {
		return err
	}
	want, prompt := "y", fmt.Sprintf("%s? [y/N] ", r.name())
	if forced {
		want, prompt = r.region, fmt.Sprintf("This breaks rules. Type the region's name to go on (%s): ", r.name())
	}
	if _, err := fmt.Fprint(r.a.stderr, prompt); err != nil {
		return err
	}
	line, err := bufio.NewReader(in).ReadString('\n')
	if typed := strings.TrimSpace(line); err != nil && typed == "" ||
		typed != want && !(want == "y" && strings.EqualFold(typed, "yes")) {
		return errors.New("nothing was done")
	}
	if forced {
		r.confirm = r.region
	}
	return nil
}

// await waits until the verb has finished.
func (r *verbRun) await(ctx context.Context, c *client.Client, out regions.Outcome, raw []byte) error {
	said := ""
	for {
		var cluster regions.Cluster
		_, err := c.AdminGet(ctx, "cluster", &cluster)
		if err == nil {
			if done, end := r.done(ctx, c, out, cluster); done {
				if end == nil && r.output == "json" {
					return printRaw(r.a.stdout, raw)
				}
				return r.finish(end)
			}
			if now := r.progress(cluster); now != "" && now != said {
				said = now
				_, _ = fmt.Fprintf(r.a.stderr, "… %s\n", printable(said))
			}
		}
		t := time.NewTimer(200 * time.Millisecond)
		select {
		case <-ctx.Done():
			t.Stop()
			if errors.Is(ctx.Err(), context.DeadlineExceeded) {
				return fmt.Errorf("it is still under way after %v; shortline region watch shows how far it is",
					r.timeout)
			}
			return errors.New(
				"not waited for any longer; it goes on by itself, and shortline region watch shows how far it is")
		case <-t.C:
		}
	}
}

// within is the region that the verb is about.
func (r *verbRun) within(cluster regions.Cluster) regions.ClusterRegion {
	i := slices.IndexFunc(cluster.Regions, func(x regions.ClusterRegion) bool { return string(x.Name) == r.region })
	if i < 0 {
		return regions.ClusterRegion{}
	}
	return cluster.Regions[i]
}

// progress describes the current step. The text is coarse, so it changes rarely.
func (r *verbRun) progress(cluster regions.Cluster) string {
	if op := cluster.Operation; op != nil {
		return string(op.Step)
	}
	region := r.within(cluster)
	if d := region.Database; r.verb == regions.VerbRebuild && d != nil && d.Rejoin != nil {
		text := d.Rejoin.Step
		if total := d.Rejoin.Total; total > 0 {
			text += fmt.Sprintf(", %d0 %% of %s", 10*d.Rejoin.Done/total, byteCount(total))
		}
		return strings.TrimSuffix(text+": "+region.Err, ": ")
	}
	return ""
}

// done reports whether the verb has finished. For a move of the primary it also returns the history entry.
func (r *verbRun) done(
	ctx context.Context, c *client.Client, out regions.Outcome, cluster regions.Cluster,
) (bool, *regions.Entry) {
	switch r.verb {
	case regions.VerbDrain:
		return r.within(cluster).State == regions.Drained, nil
	case regions.VerbRebuild:
		d := r.within(cluster).Database
		if d == nil {
			return false, nil
		}
		r.rebuilding = r.rebuilding || d.Role == regions.RoleRejoin || d.PID == 0 || d.PID != r.server
		return r.rebuilding && d.Role == regions.RoleStandby && d.Streaming && d.Upstream == cluster.Primary, nil
	case regions.VerbSwitchover, regions.VerbFailover:
		if cluster.Operation != nil || cluster.PrimaryEpoch < out.Epoch {
			return false, nil
		}
		var h history
		if _, err := c.AdminGet(ctx, "history", &h); err != nil {
			return false, nil
		}
		for i, e := range h.History { // newest first
			if e.Epoch >= out.Epoch && e.PauseMS > 0 {
				return true, &h.History[i]
			}
		}
		return false, nil
	}
	return true, nil
}

// finish prints the outcome. It returns an error if another region than the target became primary.
func (r *verbRun) finish(end *regions.Entry) error {
	if end == nil {
		text := r.name() + ": done"
		if r.verb != regions.VerbDrain && r.verb != regions.VerbRebuild { // their plans are out of date by now
			text = strings.Join(append([]string{text}, r.plan.Steps...), "\n  ")
		}
		return r.say("%s", mapLines(text))
	}
	if r.output == "json" {
		text, err := json.Marshal(end)
		if err != nil {
			return err
		}
		if err := printRaw(r.a.stdout, text); err != nil {
			return err
		}
	} else if err := printEntry(r.a.stdout, *end); err != nil {
		return err
	}
	if string(end.To) != r.region {
		return fmt.Errorf("%s is primary in epoch %d, not %s; shortline region history says why",
			end.To, end.Epoch, r.region)
	}
	return nil
}

func newRegionListCommand(a *app) *cobra.Command {
	cmd := &cobra.Command{Use: "list", Short: "list the regions, and what would happen if the primary failed now",
		Args: cobra.NoArgs}
	return show(a, cmd, "cluster", func(c regions.Cluster) error {
		return printCluster(a.stdout, c, terminalWidth(a.stdout), a.bold)
	})
}

func newRegionExplainCommand(a *app) *cobra.Command {
	cmd := &cobra.Command{
		Use: "explain REGION", Short: "say why a region can or cannot be primary now", Args: cobra.ExactArgs(1),
	}
	return show(a, cmd, "regions/%s/explain", func(e regions.Explanation) error {
		return printExplanation(a.stdout, e, a.bold)
	})
}

// history is the admin API's response, newest entry first.
type history struct {
	History []regions.Entry `json:"history"`
}

func newRegionHistoryCommand(a *app) *cobra.Command {
	cmd := &cobra.Command{Use: "history",
		Short: "list what happened, newest first: who, why, and how long writes waited", Args: cobra.NoArgs}
	return show(a, cmd, "history", func(h history) error {
		return printHistory(a.stdout, h.History, true, terminalWidth(a.stdout), a.bold)
	})
}

// show makes cmd fetch a path of the admin API and print it. The command's argument is the region in the path.
func show[T any](a *app, cmd *cobra.Command, path string, table func(T) error) *cobra.Command {
	var output string
	to := newAdminTarget(a, cmd.Flags())
	outputFlag(cmd.Flags(), &output)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		at := path
		for _, id := range args {
			if _, err := regions.ParseID(id); err != nil {
				return usagef(cmd, "%w", err)
			}
			at = fmt.Sprintf(path, url.PathEscape(id))
		}
		if err := checkOutput(cmd, output); err != nil {
			return err
		}
		c, err := to.client(nil)
		if err != nil {
			return err
		}
		answer, err := c.AdminGet(cmd.Context(), at, nil)
		if err != nil {
			return fmt.Errorf("region %s: %w", cmd.Name(), to.explain(err))
		}
		if output == "json" {
			return printRaw(a.stdout, answer.Raw)
		}
		var what T
		if err = json.Unmarshal(answer.Raw, &what); err == nil {
			err = table(what)
		}
		if err != nil {
			return fmt.Errorf("region %s: %w", cmd.Name(), err)
		}
		return nil
	}
	return cmd
}

// printPlan says what a verb would do.
func printPlan(w io.Writer, out regions.Outcome) error {
	var b strings.Builder
	fmt.Fprintf(&b, "%s:\n", strings.TrimSpace(string(out.Verb)+" "+string(out.Region)))
	for _, step := range out.Plan.Steps {
		fmt.Fprintf(&b, "  - %s\n", step)
	}
	line := func(name, format string, args ...any) {
		fmt.Fprintf(&b, "  %-16s %s\n", name, fmt.Sprintf(format, args...))
	}
	if out.Plan.PauseS > 0 {
		line("writes wait", "about %.1f s", out.Plan.PauseS)
		line("target behind", "%s", byteCount(out.Plan.BehindBytes))
		if out.Plan.BytesAtRisk > 0 {
			line("at risk", "%s, about %d acknowledged writes", byteCount(out.Plan.BytesAtRisk), out.Plan.WritesAtRisk)
		} else {
			line("at risk", "nothing")
		}
	}
	if used := out.Plan.CapacityUsed; used != nil {
		line("capacity", "the others would use %.0f %% of theirs", 100**used)
	}
	if d := out.Plan.Durability; d.Mode != "" {
		line("durability", "%s", strings.TrimSuffix(string(d.Mode)+", "+d.Why, ", "))
	}
	if len(out.Overridden) > 0 {
		line("breaks by force", "%s", joinRules(out.Overridden))
	}
	for _, blocker := range out.Blockers {
		line("refused", "%s", blocker.Error())
	}
	_, err := io.WriteString(w, mapLines(b.String()))
	return err
}

// mapLines makes each line printable.
func mapLines(text string) string {
	lines := strings.Split(text, "\n")
	for i := range lines {
		lines[i] = printable(lines[i])
	}
	return strings.Join(lines, "\n")
}

func byteCount(n int64) string {
	switch {
	case n < 1<<10:
		return fmt.Sprintf("%d bytes", n)
	case n < 1<<20:
		return fmt.Sprintf("%.1f KiB", float64(n)/(1<<10))
	case n < 1<<30:
		return fmt.Sprintf("%.1f MiB", float64(n)/(1<<20))
	}
	return fmt.Sprintf("%.1f GiB", float64(n)/(1<<30))
}

// printCluster prints the output of region list.
func printCluster(w io.Writer, c regions.Cluster, width int, bold func(string) string) error {
	if c.Stopped != nil {
		first, rest, _ := strings.Cut(mapLines(stoppedText(c.Stopped)), "\n")
		if _, err := io.WriteString(w, bold(first)+"\n"+rest+"\n"); err != nil {
			return err
		}
	}
	t := table{head: []string{"REGION", "ROLE", "STATE", "CONFIRMS", "LAG", "DATABASE"},
		right: []bool{false, false, false, false, true, false}}
	for _, r := range c.Regions {
		state := string(r.State)
		if r.Held {
			state += ", held"
		}
		if r.Rebuild {
			state += ", rebuild"
		}
		confirms, lag, db := "-", "-", "-"
		if r.Sync {
			confirms = "yes"
		}
		if r.LagBytes != nil {
			lag = byteCount(*r.LagBytes)
		}
		switch d := r.Database; {
		case r.Silent > 0:
			db = fmt.Sprintf("silent for %.0f s", r.Silent)
		case d != nil:
			db = string(d.Role)
			if d.Role == regions.RoleStandby && d.Streaming {
				db = "streams from " + string(d.Upstream)
			}
			if d.Paused {
				db += ", replay paused"
			}
			if d.Rejoin != nil && d.Role == regions.RoleRejoin {
				db += ": " + d.Rejoin.Step
				if d.Rejoin.Total > 0 {
					db += fmt.Sprintf(", %s of %s", byteCount(d.Rejoin.Done), byteCount(d.Rejoin.Total))
				}
			}
			if d.ReadOnly {
				db += ", read-only"
			}
		}
		t.add(string(r.Name), r.Role, state, confirms, lag, db)
	}
	if err := t.print(w, width, bold); err != nil {
		return err
	}
	_, err := io.WriteString(w, mapLines(clusterText(c)))
	return err
}

// stoppedText says that nobody can write, and what to do about it.
func stoppedText(s *regions.Stopped) string {
	since := ""
	if s.ForS >= 1 {
		since = fmt.Sprintf(" for %.0f s", s.ForS)
	}
	return fmt.Sprintf("NOBODY CAN WRITE%s: %s\n  next: %s\n", since, s.Why, s.Next)
}

// clusterText is the text below the table.
func clusterText(c regions.Cluster) string {
	var b strings.Builder
	fmt.Fprintf(&b, "\n%s: epoch %d, durability %s", c.Cluster, c.PrimaryEpoch, c.Durability.Mode)
	if c.Durability.Why != "" {
		fmt.Fprintf(&b, " (%s)", c.Durability.Why)
	}
	b.WriteString("\n")
	if r := c.Risk; r != nil {
		switch {
		case r.Barred != "":
			fmt.Fprintf(&b, "fail now: %s at risk, and it would need an operator: %s (rule %s)\n",
				byteCount(r.Bytes), r.Why, r.Barred)
		default:
			fmt.Fprintf(&b, "fail now: %s at risk, writes would wait for about %.0f s, %s would take over\n",
				byteCount(r.Bytes), r.PauseS, r.To)
		}
	}
	if op := c.Operation; op != nil {
		fmt.Fprintf(&b, "under way: %s from %s to %s in epoch %d, last step %s, since %s\n", op.Kind, op.From,
			cmp.Or(string(op.Target), string(op.To), someRegion), op.Epoch, op.Step, ago(c.At.Sub(op.Begun)))
	}
	for _, blocked := range c.Blocked {
		fmt.Fprintf(&b, "barred: %s\n", blocked.Error())
	}
	for _, r := range c.Regions {
		if r.Next != "" {
			fmt.Fprintf(&b, "next for %s: %s\n", r.Name, r.Next)
		}
	}
	if c.Paused != nil {
		fmt.Fprintf(&b, "automation paused by %s: %s\n", c.Paused.By, c.Paused.Why)
	}
	if last := c.LastAutomatic; last != nil && last.Acknowledged == nil {
		fmt.Fprintf(&b, "not acknowledged: the failover from %s to %s, %s; shortline region ack\n",
			last.From, last.To, ago(c.At.Sub(last.At)))
	}
	if !c.Complete {
		b.WriteString("this node could not ask the control leader; it tells what it knew\n")
	}
	return b.String()
}

// someRegion stands for a target that is not chosen yet.
const someRegion = "whoever has the most"

func printExplanation(w io.Writer, e regions.Explanation, bold func(string) string) error {
	var b strings.Builder
	fmt.Fprintf(&b, "%s\n", e.Summary)
	if e.Next != "" {
		fmt.Fprintf(&b, "next: %s\n", e.Next)
	}
	if e.Stopped != nil {
		b.WriteString(stoppedText(e.Stopped))
	}
	for _, part := range []struct {
		name   string
		checks []regions.Check
	}{{"switchover to it", e.Switchover}, {"failover to it", e.Failover}, {"drain it", e.Drain}} {
		fmt.Fprintf(&b, "\n%s\n", part.name)
		for _, c := range part.checks {
			mark := "ok"
			if !c.OK {
				mark = "NO"
			}
			line := fmt.Sprintf("  %-2s  %-20s %s", mark, c.Rule, c.Detail)
			if !c.OK && c.Forceable {
				line += " [--force " + string(c.Rule) + "]"
			}
			b.WriteString(strings.TrimRight(line, " ") + "\n")
		}
	}
	text := mapLines(b.String())
	first, rest, _ := strings.Cut(text, "\n")
	_, err := io.WriteString(w, bold(first)+"\n"+rest)
	return err
}

// printHistory prints the output of region history. If evidence is set, each entry's evidence follows it.
func printHistory(w io.Writer, entries []regions.Entry, evidence bool, width int, bold func(string) string) error {
	t := table{head: []string{"WHY", "WHEN", "EVENT", "WHAT", "EPOCH", "PAUSE", "BY"},
		right: []bool{false, false, false, false, true, true, false}}
	for _, e := range entries {
		what, pause := string(e.Region), "-"
		if e.To != "" || e.From != "" {
			what = string(e.From) + " → " + string(e.To)
		}
		if e.PauseMS > 0 {
			pause = fmt.Sprintf("%.2f s", e.PauseMS/1000)
		}
		why := e.Why
		if len(e.Overridden) > 0 {
			why += " [forced: " + joinRules(e.Overridden) + "]"
		}
		t.add(why, e.At.Local().Format("01-02 15:04:05"), e.Event, what, fmt.Sprint(e.Epoch), pause, e.By)
		for _, text := range e.Evidence {
			if evidence && (text != e.Why || width > 0) { // a terminal may have cut the reason
				t.note(text)
			}
		}
	}
	return t.print(w, width, bold)
}

// printEntry prints one operation with its steps.
func printEntry(w io.Writer, e regions.Entry) error {
	var b strings.Builder
	fmt.Fprintf(&b, "%s from %s to %s in epoch %d: writes waited for %.2f s\n",
		e.Event, e.From, e.To, e.Epoch, e.PauseMS/1000)
	for _, m := range e.Steps {
		if m.Step == regions.StepIntent && m.TookMS > 0 {
			m.Note = cmp.Or(m.Note, "had passed when it began")
		}
		if m.TookMS > 0 || m.Note != "" {
			fmt.Fprintf(&b, "  %-10s %7.0f ms  %s\n", m.Step, m.TookMS, m.Note)
		}
	}
	_, err := io.WriteString(w, mapLines(b.String()))
	return err
}
