package node

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"time"

	"golang.org/x/sync/errgroup"
)

// runWitness runs a voter that has no stores, until ctx ends. Its admin port serves metrics and health checks.
func (n *Node) runWitness(ctx context.Context) error {
	admin, err := Listen("admin-listen", n.cfg.AdminListen)
	if err != nil {
		return err
	}
	defer func() { _ = admin.Close() }()
	id, err := n.cfg.Identity.Load(n.cfg.Deployment, n.cfg.Edge.Region, n.log, n.registry)
	if err != nil {
		return err
	}
	p, err := n.newPlane(id)
	if err != nil {
		return err
	}
	defer p.close()
	monitoring := Monitoring(n.registry, func(w http.ResponseWriter, _ *http.Request) {
		if err := p.node.Check(); err != nil {
			w.WriteHeader(http.StatusServiceUnavailable)
			_, _ = fmt.Fprintf(w, "control: %v\n", err)
			return
		}
		_, _ = io.WriteString(w, "control: ok\n")
	})
	group, alive := errgroup.WithContext(ctx)
	ServeUntil(alive, group, &http.Server{Handler: monitoring, ReadHeaderTimeout: 5 * time.Second}, admin)
	group.Go(func() error { return p.run(alive) })
	at := p.listener.Addr().String()
	n.log.Info("ready", "witness", n.cfg.Edge.Region, "control", at, "admin", "http://"+dialable(admin.Addr()))
	if err := n.cfg.Ready(at); err != nil {
		return err
	}
	err = group.Wait()
	n.log.Info("stopped")
	return err
}
