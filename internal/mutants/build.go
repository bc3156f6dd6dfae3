package mutants

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime/debug"
	"slices"
	"strconv"
	"testing"
)

const (
	variable    = "SHORTLINE_TEST_MUTANT"
	programName = "mutants.test"
)

// Env returns the environment variable that activates this mutant in a process.
func (m Mutant) Env() string { return variable + "=" + m.Name }

// Build builds the command in the working folder with the mutants in it, and returns the program.
func Build(t testing.TB, all []Mutant) (program string) {
	t.Helper()
	dir := t.TempDir()
	if err := build(t.Context(), dir, all, "build"); err != nil {
		t.Fatal(err)
	}
	return filepath.Join(dir, programName)
}

// build runs a go command that builds the package in the working folder, with the mutants in it, into dir. The program
// has the race detector if the caller has it.
func build(ctx context.Context, dir string, all []Mutant, command ...string) error {
	root, err := moduleRoot()
	if err != nil {
		return err
	}
	files, err := edit(os.DirFS(root), all)
	if err != nil {
		return err
	}
	var overlay struct{ Replace map[string]string }
	overlay.Replace = map[string]string{}
	for name, text := range files {
		file := filepath.Join(dir, strconv.Itoa(len(overlay.Replace))+".go")
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			return err
		}
		overlay.Replace[filepath.Join(root, filepath.FromSlash(name))] = file
	}
	list, err := json.Marshal(overlay)
	if err != nil {
		return err
	}
	at := filepath.Join(dir, "overlay.json")
	if err := os.WriteFile(at, list, 0o600); err != nil {
		return err
	}
	// Without symbols it links faster.
	args := append(command, "-overlay", at, "-o", filepath.Join(dir, programName), "-ldflags=-s -w")
	race := debug.BuildSetting{Key: "-race", Value: "true"}
	if info, ok := debug.ReadBuildInfo(); ok && slices.Contains(info.Settings, race) {
		args = append(args, "-race")
	}
	if out, err := exec.CommandContext(ctx, "go", args...).CombinedOutput(); err != nil {
		return fmt.Errorf("build the mutants: %w\n%s", err, out)
	}
	return nil
}
