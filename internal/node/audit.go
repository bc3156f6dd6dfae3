package node

import (
	"log/slog"
	"os"
	"sync"
)

// auditor returns the audit log for administrators' actions.
func (n *Node) auditor() *slog.Logger {
	switch n.cfg.AuditLog {
	case "":
		return n.log.With("part", "audit")
	case "-":
		return slog.New(slog.NewJSONHandler(n.cfg.Stderr, nil))
	}
	return slog.New(slog.NewJSONHandler(&auditFile{path: n.cfg.AuditLog, fallback: n.log}, nil))
}

// auditFile appends to a file, and recreates it if it was moved away. Events are rare, so each one opens the file.
type auditFile struct {
	path     string
	fallback *slog.Logger // gets the events, and the error, while the file cannot be written
	mu       sync.Mutex   // one line at a time
}

// Write is part of io.Writer; it gets a line at a time.
func (a *auditFile) Write(line []byte) (int, error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	f, err := os.OpenFile(a.path, os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o600)
	if err == nil {
		_, err = f.Write(line)
		if closeErr := f.Close(); err == nil {
			err = closeErr
		}
	}
	if err != nil {
		a.fallback.Error("the audit log cannot be written", "err", err, "event", string(line))
	}
	return len(line), nil
}
