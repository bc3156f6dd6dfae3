package planet

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/redis/go-redis/v9"
)

// RedisConfig sets up a RedisCluster or a single Redis. The zero value works.
type RedisConfig struct {
	// Name prefixes each line of output, with the node's number. The default is "redis".
	Name string
	// Dir is made, or must be empty, and is removed by Stop ("": a temporary folder). Keep leaves it there.
	Dir  string
	Keep bool
	// Masters is the number of masters (default 3). Replicas is the number of replicas per master.
	Masters, Replicas int
	// Settings override the package's defaults, which keep nothing on disk.
	Settings map[string]string
	// TLS, if set, makes a cluster's servers use TLS with each other and on a second port (see Redis.TLSAddr). Clients
	// of that port must present a certificate.
	TLS *RedisTLS
	// Output gets every line that the servers print, prefixed, in one Write per line. Nil discards them. It must be
	// safe for concurrent use if other servers share it.
	Output io.Writer
	// Timeout bounds a start, even if the context allows longer. The default is 1 minute.
	Timeout time.Duration

	guard *guard // the caller's guard, which already knows Dir (nil: start a new one)
	site  *site  // where the servers run (nil: on loopback)
}

// RedisTLS names the files of the authority for servers and clients, the servers' loopback certificate, and its key.
type RedisTLS struct{ CA, Cert, Key string }

func (c RedisConfig) withDefaults() RedisConfig {
	c.Name = cmp.Or(c.Name, "redis")
	c.Masters = cmp.Or(c.Masters, 3)
	c.site = cmp.Or(c.site, home)
	c.Timeout = cmp.Or(c.Timeout, defaultTimeout)
	c.Output = serial(c.Output)
	return c
}

// Redis is one Redis server on loopback. Its methods may be called from several goroutines.
type Redis struct {
	server
	cfg     RedisConfig
	program string
	dir     string
	cluster bool
	port    int
	busPort int
	tlsPort int
	client  *redis.Client
	alone   *redisBase // set if it is not in a cluster
}

// StartRedisSingle starts one Redis that is not in cluster mode. It returns when the server answers.
func StartRedisSingle(ctx context.Context, cfg RedisConfig) (*Redis, error) {
	cfg = cfg.withDefaults()
	base, err := newRedisBase(cfg)
	if err != nil {
		return nil, fmt.Errorf("start Redis %s: %w", cfg.Name, err)
	}
	r := base.node(cfg.Name, base.dir, false)
	r.alone = base
	ctx, cancel := within(ctx, cfg.Timeout)
	defer cancel()
	if err := r.first(ctx); err != nil {
		r.Kill()
		_ = r.Stop()
		return nil, fmt.Errorf("start Redis %s: %w", cfg.Name, err)
	}
	return r, nil
}

// redisBase is what the nodes of a cluster share.
type redisBase struct {
	cfg     RedisConfig
	program string
	dir     string
	guard   *guard
	cleaned sync.Once
}

func newRedisBase(cfg RedisConfig) (*redisBase, error) {
	if err := checkName(cfg.Name); err != nil {
		return nil, err
	}
	program, err := findRedis()
	if err != nil {
		return nil, err
	}
	dir, err := makeFolder(cfg.Dir)
	if err != nil {
		return nil, err
	}
	var folders []string
	if !cfg.Keep {
		folders = []string{dir}
	}
	g := cfg.guard
	if g == nil {
		if g, err = startGuard(folders...); err != nil {
			return nil, errors.Join(err, os.RemoveAll(dir))
		}
	}
	return &redisBase{cfg: cfg, program: program, dir: dir, guard: g}, nil
}

func (b *redisBase) node(name, dir string, cluster bool) *Redis {
	r := &Redis{cfg: b.cfg, program: b.program, dir: dir, cluster: cluster}
	r.name, r.out, r.guard, r.death, r.space =
		name, newOutput(name, b.cfg.Output), b.guard, syscall.SIGKILL, b.cfg.site.space
	return r
}

func (b *redisBase) cleanUp() error {
	var err error
	b.cleaned.Do(func() {
		if !b.cfg.Keep {
			err = os.RemoveAll(b.dir)
		}
		if b.cfg.guard == nil {
			b.guard.dismiss()
		}
	})
	return err
}

// first starts the server for the first time, on ports that it finds.
func (r *Redis) first(ctx context.Context) error {
	if err := os.MkdirAll(r.dir, 0o755); err != nil {
		return err
	}
	err := r.onPorts(r.cfg.site, 3, func() error {
		r.port, r.busPort, r.tlsPort = r.kept[0].port, r.kept[1].port, r.kept[2].port
		return r.start(ctx)
	})
	r.client = newRedisClient(r.Addr())
	return err
}

func newRedisClient(addr string) *redis.Client {
	return redis.NewClient(&redis.Options{Addr: addr, PoolSize: 2, MaxRetries: -1, DialerRetries: 1,
		DialTimeout: time.Second, ReadTimeout: 5 * time.Second, DisableIdentity: true})
}

// start starts the server on its ports and returns when it answers.
func (r *Redis) start(ctx context.Context) error {
	proc, err := r.launch(exec.Command(r.program, r.args()...))
	if err != nil {
		return err
	}
	if err := await(ctx, proc.Exited, r.answers); err != nil {
		return fmt.Errorf("wait until %s answers: %w%s", r.name, err, r.out.last())
	}
	return nil
}

func (r *Redis) args() []string {
	all := map[string]string{
		"port":      strconv.Itoa(r.port),
		"bind":      r.cfg.site.host,
		"dir":       r.dir,
		"daemonize": "no",
		"save":      "",
		"loglevel":  "notice",
		// Sync a replica at once, without waiting for others to share the transfer.
		"repl-diskless-sync-delay": "0",
	}
	if r.cluster {
		maps.Copy(all, map[string]string{
			"cluster-enabled":      "yes",
			"cluster-port":         strconv.Itoa(r.busPort), // so that the usual port+10000 need not be free
			"cluster-config-file":  "nodes.conf",
			"cluster-node-timeout": "3000",
			"cluster-announce-ip":  r.cfg.site.host,
		})
	}
	if s := r.cfg.TLS; s != nil {
		maps.Copy(all, map[string]string{
			"tls-port":         strconv.Itoa(r.tlsPort),
			"tls-cert-file":    s.Cert,
			"tls-key-file":     s.Key,
			"tls-ca-cert-file": s.CA,
			"tls-cluster":      "yes",
			"tls-replication":  "yes",
		})
	}
	if r.cfg.site != home {
		all["protected-mode"] = "no" // nobody else is in that network
	}
	maps.Copy(all, r.cfg.Settings)
	var args []string
	for _, name := range slices.Sorted(maps.Keys(all)) {
		args = append(args, "--"+name, all[name])
	}
	return args
}

// answers sends an inline PING. It uses no client, which would log each attempt that fails.
func (r *Redis) answers(ctx context.Context) error {
	conn, err := (&net.Dialer{Timeout: time.Second}).DialContext(ctx, "tcp", r.Addr())
	if err != nil {
		return err
	}
	defer conn.Close()
	if err := conn.SetDeadline(time.Now().Add(time.Second)); err != nil {
		return err
	}
	if _, err := io.WriteString(conn, "PING\r\n"); err != nil {
		return err
	}
	reply := make([]byte, 64)
	n, err := conn.Read(reply)
	if err != nil {
		return err
	}
	// NOAUTH also counts as an answer, because the caller may have set a password.
	if text := string(reply[:n]); !strings.HasPrefix(text, "+PONG") && !strings.HasPrefix(text, "-NOAUTH") {
		return errors.New(strings.TrimSpace(text))
	}
	return nil
}

// Addr is the server's address. It stays the same over a restart.
func (r *Redis) Addr() string { return r.cfg.site.address(r.port) }

// TLSAddr is where the server speaks TLS, if it does.
func (r *Redis) TLSAddr() string { return r.cfg.site.address(r.tlsPort) }

// Restart stops the server if it runs and starts it on the same ports, empty. It returns when the server answers.
func (r *Redis) Restart(ctx context.Context) error {
	ctx, cancel := within(ctx, r.cfg.Timeout)
	defer cancel()
	if err := r.shutDown(); err != nil {
		return err
	}
	return r.start(ctx)
}

func (r *Redis) shutDown() error { return r.end(syscall.SIGTERM, 10*time.Second) }

// letGo ends the server for good.
func (r *Redis) letGo() error {
	if r.client != nil {
		_ = r.client.Close()
	}
	defer releaseAll(r.kept)
	return r.shutDown()
}

// Stop ends the server and removes its folder unless it is to be kept. It may be called again. A cluster stops its
// servers itself.
func (r *Redis) Stop() error {
	if r.alone == nil {
		return fmt.Errorf("stop %s: it is part of a cluster", r.name)
	}
	return errors.Join(r.letGo(), r.alone.cleanUp())
}

func nodeDir(root string, i int) string { return filepath.Join(root, strconv.Itoa(i)) }
