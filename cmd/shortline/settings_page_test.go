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

// settingsSections lists each flag once, under the set of commands that take it. A section has the flags of one
// top-level command, or those that several of them share.
func settingsSections(root *cobra.Command) string {
	users := map[string][]*cobra.Command{} // by list item
	var visit func(cmd *cobra.Command)
	visit = func(cmd *cobra.Command) {
		cmd.LocalFlags().VisitAll(func(f *pflag.Flag) {
			item := settingsItem(f)
			users[item] = append(users[item], cmd)
		})
		for _, sub := range cmd.Commands() {
			visit(sub)
		}
	}
	visit(root)

	sections := map[string]map[string]string{} // heading → commands → list
	byName := func(a, b string) int {
		return strings.Compare(strings.ReplaceAll(a, "`", " "), strings.ReplaceAll(b, "`", " "))
	}
	for _, item := range slices.SortedFunc(maps.Keys(users), byName) {
		heading, commands := settingsPlace(root, users[item])
		if sections[heading] == nil {
			sections[heading] = map[string]string{}
		}
		sections[heading][commands] += item
	}
	var text strings.Builder
	for _, heading := range slices.Sorted(maps.Keys(sections)) {
		fmt.Fprintf(&text, "\n## %s\n", heading)
		for _, commands := range slices.Sorted(maps.Keys(sections[heading])) {
			if commands != heading {
				text.WriteString("\n" + wrapMarkdown("**"+commands+"**", ""))
			}
			text.WriteString("\n" + sections[heading][commands])
		}
	}
	return text.String()
}

// settingsPlace returns the section of a flag that these commands take, and their names, such as "queue get/set".
// A group's name stands for all its subcommands.
func settingsPlace(root *cobra.Command, users []*cobra.Command) (heading, commands string) {
	const shared = "Shared flags"
	if users[0] == root {
		return shared, "all commands"
	}
	var names []string
	tops := map[string]bool{}
	for _, top := range root.Commands() {
		var subs []string
		for _, sub := range top.Commands() {
			if slices.Contains(users, sub) {
				subs = append(subs, sub.Name())
			}
		}
		all := !top.Runnable() && len(subs) == len(top.Commands())
		own := slices.Contains(users, top)
		if own || all {
			names = append(names, top.Name())
		}
		if subs != nil && !all {
			names = append(names, top.Name()+" "+strings.Join(subs, "/"))
		}
		if own || subs != nil {
			heading, tops[top.Name()] = top.Name(), true
		}
	}
	if len(tops) > 1 {
		heading = shared
	}
	return heading, strings.Join(names, ", ")
}

func settingsItem(f *pflag.Flag) string {
	name := "`--" + f.Name
	if !slices.Contains([]string{"", "[]", "false", "0", "0s"}, f.DefValue) {
		name += "=" + strings.Trim(f.DefValue, "[]")
	}
	if f.Shorthand != "" {
		name += "`, `-" + f.Shorthand
	}
	_, meaning := pflag.UnquoteUsage(f)
	return wrapMarkdown("- "+name+"`: "+strings.NewReplacer("*", `\*`, "<", `\<`).Replace(meaning), "  ")
}

// wrapMarkdown wraps a paragraph at 120 columns, and indents all lines but the first.
func wrapMarkdown(text, indent string) string {
	words := strings.Fields(text)
	done, line := "", words[0]
	for _, word := range words[1:] {
		if len(line)+1+len(word) > 120 && word != "-" { // a leading dash would begin a list
			done, line = done+line+"\n", indent+word
		} else {
			line += " " + word
		}
	}
	return done + line + "\n"
}
