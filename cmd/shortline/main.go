// Command shortline is Shortline's one binary: the node, and all commands that talk to one.
//
// Every command takes its settings from flags, the environment, a file and the defaults, in this order. An error is one
// line that says what failed, why, and what to do. The exit code is 0 for success, 1 for failure and 2 for wrong usage.
// Package internal/node builds the node itself.
package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"runtime/debug"
	"strings"
	"syscall"
	_ "time/tzdata" // validates stores on systems without a time zone database

	"github.com/spf13/cobra"
	"golang.org/x/term"

	"github.com/shortline/shortline/regions/failover"
)

// version is set by the linker in release builds. Other builds use Go's build information.
var version string

func main() {
	os.Exit(mainExit())
}

func mainExit() int {
	ends := []os.Signal{os.Interrupt, syscall.SIGTERM}
	if term.IsTerminal(int(os.Stderr.Fd())) {
		ends = append(ends, syscall.SIGHUP) // the window was closed
	}
	ctx, stop := signal.NotifyContext(context.Background(), ends...)
	defer stop()
	context.AfterFunc(ctx, stop) // a second Ctrl-C ends the program at once
	return report(os.Stderr, run(ctx, os.Args[1:], os.Getenv, os.Stdin, os.Stdout, os.Stderr))
}

// app is what every command gets from outside.
type app struct {
	stdin          io.Reader
	stdout, stderr io.Writer
	getenv         func(string) string
	version        string
	environ        func() []string // nil: os.Environ
	units          string          // where units have their settings; "": unitFolder
	// deps wraps the controller's dependencies, so tests can kill or freeze it at a step. It is nil in production.
	deps func(failover.Deps) failover.Deps
	// detailsBytes overrides --details-cache, so tests can force constant evictions. It is 0 in production.
	detailsBytes int
}

// run executes one command line. It returns a *usageError if the command line or a setting is wrong. Every error reads
// well in one line.
func run(
	ctx context.Context, args []string, getenv func(string) string, stdin io.Reader, stdout, stderr io.Writer,
) error {
	a := &app{stdin: stdin, stdout: stdout, stderr: stderr, getenv: getenv, version: cmp.Or(version, builtVersion())}
	return a.run(ctx, args)
}

func (a *app) run(ctx context.Context, args []string) error {
	root := newRootCommand(a)
	started := false
	finish(root, &started)
	root.SetArgs(shieldNegatives(root, args))
	cmd, err := root.ExecuteContextC(ctx)
	var usage *usageError
	if err != nil && !started && !errors.As(err, &usage) {
		err = &usageError{err: err, command: cmd.CommandPath()}
	}
	return err
}

// finish completes the command tree. Each command sets started when its own work begins, because an earlier error means
// wrong usage. A command that only groups others rejects unknown subcommands.
func finish(cmd *cobra.Command, started *bool) {
	for _, sub := range cmd.Commands() {
		finish(sub, started)
	}
	if work := cmd.RunE; work != nil {
		cmd.RunE = func(cmd *cobra.Command, args []string) error {
			*started = true
			return work(cmd, args)
		}
		return
	}
	if cmd.Run == nil {
		cmd.Args, cmd.RunE = cobra.ArbitraryArgs, runGroup
	}
}

// runGroup runs a command that only groups others.
func runGroup(cmd *cobra.Command, args []string) error {
	var names []string
	for _, sub := range cmd.Commands() {
		if sub.IsAvailableCommand() {
			names = append(names, sub.Name())
		}
	}
	switch {
	case len(args) == 0 && !cmd.HasParent():
		return cmd.Help()
	case len(args) == 0:
		return usagef(cmd, "say what to do: %s", strings.Join(names, ", "))
	}
	if near := nearest(args[0], names); near != "" {
		return usagef(cmd, "there is no command %q; did you mean %q?", args[0], near)
	}
	return usagef(cmd, "there is no command %q; there are %s", args[0], strings.Join(names, ", "))
}

// usageError is about the command line or a setting; the exit code is 2.
type usageError struct {
	err     error
	command string // whose help to read; empty where that would not help
}

func (e *usageError) Error() string {
	if e.command == "" {
		return e.err.Error()
	}
	return fmt.Sprintf("%v (see %s --help)", e.err, e.command)
}

func (e *usageError) Unwrap() error { return e.err }

func usagef(cmd *cobra.Command, format string, args ...any) error {
	return &usageError{err: fmt.Errorf(format, args...), command: cmd.CommandPath()}
}

// report prints the error, if there is one, in one line and returns the exit code.
func report(stderr io.Writer, err error) int {
	if err == nil {
		return 0
	}
	_, _ = fmt.Fprintln(stderr, "shortline: "+printable(err.Error()))
	var usage *usageError
	if errors.As(err, &usage) {
		return 2
	}
	return 1
}

// builtVersion tells the version from the build information.
func builtVersion() string {
	info, ok := debug.ReadBuildInfo()
	if !ok || info.Main.Version == "" || info.Main.Version == "(devel)" {
		return "devel"
	}
	return info.Main.Version
}
