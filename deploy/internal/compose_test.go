package internal

import (
	"os"
	"path/filepath"
	"testing"

	composeloader "github.com/compose-spec/compose-go/v2/loader"
	"github.com/compose-spec/compose-go/v2/types"
)

// Docker Compose can read the compose files, and the program accepts the settings of every service that runs it.
func TestCompose(t *testing.T) {
	root := t.TempDir()
	for _, file := range []string{"certificates/roles.sql", "certificates/ca.pem"} {
		if err := os.MkdirAll(filepath.Join(root, filepath.Dir(file)), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(filepath.Join(root, file), nil, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	for file, processes := range map[string]int{"compose.yaml": 2, "compose-regions.yaml": 6} {
		t.Run(file, func(t *testing.T) {
			project, err := composeloader.LoadWithContext(t.Context(), types.ConfigDetails{
				WorkingDir:  "../container",
				ConfigFiles: []types.ConfigFile{{Filename: filepath.Join("../container", file)}},
				Environment: types.Mapping{
					"SHORTLINE_DB_PASSWORD": "0123456789abcdef",
					"SHORTLINE_CLUSTER_KEY": "0123456789abcdef0123456789abcdef",
				},
			})
			if err != nil {
				t.Fatal(err)
			}
			for name, s := range project.Services {
				if len(s.Command) == 0 || s.Command[0] != "serve" && s.Command[0] != "db" {
					continue
				}
				processes--
				env := map[string]string{}
				for key, value := range s.Environment {
					env[key] = *value
				}
				if faults := configCheck(t, root, s.Command, env); len(faults) > 0 {
					t.Errorf("%s: %v", name, faults)
				}
			}
			if processes != 0 {
				t.Errorf("%d services that run shortline are missing", processes)
			}
		})
	}
}
