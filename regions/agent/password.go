package agent

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/shortline/shortline/internal/durable"
)

// passFile is the file with the replication password. The password stays out of connection strings, because they appear
// in PostgreSQL's log and in the process list. PostgreSQL reads the file for every connection.
func (a *Agent) passFile() string { return filepath.Join(a.cfg.Dir, "replication.pass") }

// password returns the replication password: the current contents of Config.PasswordFile, or Config.Password.
func (a *Agent) password() (string, error) {
	if a.cfg.PasswordFile == "" {
		return a.cfg.Password, nil
	}
	text, err := os.ReadFile(a.cfg.PasswordFile)
	if err != nil {
		return "", fmt.Errorf("read the password of replication: %w", err)
	}
	line, more, _ := bytes.Cut(text, []byte("\n"))
	if len(line) == 0 || len(more) > 0 {
		return "", fmt.Errorf("%s has not one line, which is the password of replication", a.cfg.PasswordFile)
	}
	return string(line), nil
}

// writePassFile saves the password for future connections.
func (a *Agent) writePassFile() error {
	password, err := a.password()
	if err != nil {
		return err
	}
	text := "*:*:*:" + RoleReplicator + ":" + strings.NewReplacer(`\`, `\\`, ":", `\:`).Replace(password) + "\n"
	if old, err := os.ReadFile(a.passFile()); err == nil && string(old) == text {
		return nil
	}
	if err := errors.Join(durable.WriteFile(a.passFile(), []byte(text)), a.tools.Own(a.passFile())); err != nil {
		return fmt.Errorf("keep the password of replication: %w", err)
	}
	a.cfg.Log.Info("the password of replication is new")
	return nil
}

// renewEvery is how often the password file is read.
const renewEvery = time.Second

// renewal rereads the password if it comes from a file.
type renewal struct {
	at   time.Time
	told string
}

func (r *renewal) do(a *Agent) {
	if a.cfg.PasswordFile == "" || time.Since(r.at) < renewEvery {
		return
	}
	r.at = time.Now()
	told := ""
	if err := a.writePassFile(); err != nil {
		told = err.Error()
	}
	if told != r.told && told != "" {
		a.cfg.Log.Error("the password of before is kept", "err", told)
	}
	r.told = told
}
