package internal

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// rendered has, for each module, the settings of each command and those that the machine adds from the secret.
var rendered = map[string]struct{ output, secrets string }{
	"modules/region": {`{ "serve, a node" = local.node_env, "serve, the voter" = local.voter_env, ` +
		`"db" = local.db_env }`,
		"SHORTLINE_POSTGRES=postgres://shortline_writer:x@127.0.0.1:1/shortline " +
			"SHORTLINE_DB_PASSWORD=0123456789abcdef"},
	"modules/witness": {`{ "serve, the witness" = local.env }`, ""},
}

// elsewhere is an address of another machine in a setting.
var elsewhere = regexp.MustCompile(`\b10(\.\d+\.\d+\.\d+):\d+`)

// The machines' settings pass "shortline config check", in every run of the modules' own tests.
func TestSettingsAreTaken(t *testing.T) {
	tf := start(t)
	program := filepath.Join(t.TempDir(), "shortline")
	build := exec.CommandContext(t.Context(), "go", "build", "-o", program, "./cmd/shortline")
	build.Dir = filepath.Join(root, "..", "..")
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("build shortline: %v\n%s", err, out)
	}
	etc := t.TempDir()
	write(t, filepath.Join(etc, "roles.sql"), "")
	check := func(command string, env map[string]string, secrets string) (string, error) {
		cmd := exec.CommandContext(t.Context(), program, "config", "check", command)
		cmd.Env = append(strings.Fields(secrets), "SHORTLINE_CLUSTER_KEY=0123456789abcdef0123456789abcdef")
		for name, value := range env {
			if !strings.HasSuffix(name, "_LISTEN") { // the check connects to these, so use unused local addresses
				value = elsewhere.ReplaceAllString(value, "127$1:1")
			}
			cmd.Env = append(cmd.Env,
				name+"="+strings.NewReplacer("@ADDRESS@", "10.1.0.10", "/etc/shortline", etc).Replace(value))
		}
		out, err := cmd.CombinedOutput()
		return string(out), err
	}
	for dir, r := range rendered {
		write(t, filepath.Join(tf.home, dir, "settings.tf"),
			fmt.Sprintf("output \"settings\" {\n  value = %s\n}\n", r.output))
		tf.mustRun(t, dir, "init", "-backend=false", "-no-color", "-input=false")
		runs := 0
		for line := range strings.Lines(tf.mustRun(t, dir, "test", "-json", "-verbose")) {
			var said struct {
				Run   string `json:"@testrun"`
				State struct {
					Outputs struct {
						Settings struct{ Value map[string]map[string]string }
					}
				} `json:"test_state"`
			}
			if err := json.Unmarshal([]byte(line), &said); err != nil {
				t.Fatalf("%v in %s", err, line)
			}
			for who, env := range said.State.Outputs.Settings.Value {
				runs++
				t.Run(dir+"/"+said.Run+"/"+who, func(t *testing.T) {
					t.Parallel()
					command, _, _ := strings.Cut(who, ",")
					if out, err := check(command, env, r.secrets); err != nil {
						t.Errorf("%v\n%s", err, out)
					}
				})
			}
		}
		if runs == 0 {
			t.Errorf("%s: no run rendered settings", dir)
		}
	}
	if out, err := check("serve",
		map[string]string{"SHORTLINE_REGION": "lab", "SHORTLINE_GOSSIP_LISTEN": "@ADDRESS@:7946"}, ""); err == nil ||
		!strings.Contains(out, "--region-point is missing") {
		t.Errorf("settings that are wrong are taken: %v\n%s", err, out)
	}
}

// The program knows the location of every region that modules/region accepts without one.
func TestPlacesAreKnown(t *testing.T) {
	variables, err := os.ReadFile(filepath.Join(root, "modules/region/variables.tf"))
	if err != nil {
		t.Fatal(err)
	}
	places, err := os.ReadFile(filepath.Join(root, "../../regions/places.go"))
	if err != nil {
		t.Fatal(err)
	}
	_, list, _ := strings.Cut(string(variables), "contains([\n")
	list, _, _ = strings.Cut(list, "]")
	names := regexp.MustCompile(`"[a-z0-9-]+"`).FindAllString(list, -1)
	if len(names) < 20 {
		t.Errorf("only %v", names)
	}
	for _, name := range names {
		if !strings.Contains(string(places), name) {
			t.Errorf("where %s is is not known", name)
		}
	}
}
