package main

import (
	"fmt"
	"io"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// docs/settings.md lists every flag of every command. Only the text above its first section is written by hand.
func TestSettingsPage(t *testing.T) {
	const file = "../../docs/settings.md"
	have, err := os.ReadFile(file)
	noError(t, err)
	intro, _, _ := strings.Cut(string(have), "\n## ")
	root := newRootCommand(&app{stdout: io.Discard, stderr: io.Discard, getenv: func(string) string { return "" }})
	want := intro + settingsSections(root)
	if os.Getenv("SHORTLINE_TEST_UPDATE") == "1" {
		noError(t, os.WriteFile(file, []byte(want), 0o644))
	} else if string(have) != want {
		t.Error("docs/settings.md is stale; run: SHORTLINE_TEST_UPDATE=1 go test ./cmd/shortline -run TestSettingsPage")
	}
}

// settingsSections has a section for each top-level command, and one for the flags that several of them share.
func settingsSections(root *cobra.Command) string {
	users := map[string]map[string][]string{} // row → top-level command → those of its commands that have the flag
	var visit func(top string, cmd *cobra.Command)
	visit = func(top string, cmd *cobra.Command) {
		cmd.LocalFlags().VisitAll(func(f *pflag.Flag) {
			row := settingsRow(f)
			if users[row] == nil {
				users[row] = map[string][]string{}
			}
			users[row][top] = append(users[row][top], cmd.Name())
		})
		for _, sub := range cmd.Commands() {
			visit(top, sub)
		}
	}
	for _, top := range root.Commands() {
		visit(top.Name(), top)
	}

	var shared string
	root.LocalFlags().VisitAll(func(f *pflag.Flag) { shared += settingsRow(f) + " all |\n" })
	own, also := map[string]string{}, map[string][]string{} // by top-level command
	for _, row := range slices.Sorted(maps.Keys(users)) {
		var where []string
		for _, top := range slices.Sorted(maps.Keys(users[row])) {
			names := strings.Join(users[row][top], ", ")
			if len(users[row]) == 1 {
				own[top] += row + " " + names + " |\n"
				continue
			}
			also[top] = append(also[top], "`"+strings.Trim(strings.Fields(row)[1], "`,")+"`")
			if names != top {
				names = top + " (" + names + ")"
			}
			where = append(where, names)
		}
		if where != nil {
			shared += row + " " + strings.Join(where, ", ") + " |\n"
		}
	}

	const head = "\n| flag | default | meaning | for |\n|---|---|---|---|\n"
	text := "\n## Shared flags\n" + head + shared
	for _, top := range root.Commands() {
		section := ""
		if flags := also[top.Name()]; flags != nil {
			section = "\n[Shared](#shared-flags): " + strings.Join(slices.Compact(flags), ", ") + "\n"
		}
		if rows := own[top.Name()]; rows != "" {
			section += head + rows
		}
		if section != "" {
			text += "\n## " + top.Name() + "\n" + section
		}
	}
	return text
}

func settingsRow(f *pflag.Flag) string {
	value, meaning := pflag.UnquoteUsage(f)
	name := "`" + strings.TrimSpace("--"+f.Name+" "+value) + "`"
	if f.Shorthand != "" {
		name += ", `-" + f.Shorthand + "`"
	}
	preset := ""
	if !slices.Contains([]string{"", "[]", "false", "0", "0s"}, f.DefValue) {
		preset = "`" + f.DefValue + "`"
	}
	meaning = strings.NewReplacer("|", `\|`, "*", `\*`, "<", `\<`, "\n", " ").Replace(meaning)
	return fmt.Sprintf("| %s | %s | %s |", strings.ReplaceAll(name, "|", `\|`), preset, meaning)
}
