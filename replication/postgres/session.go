package postgres

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"
)

// setUp applies settings to each new session. They are not startup parameters, because poolers refuse to forward those.
func setUp(cc *connConfig, settings map[string]string) {
	var sets []string
	for _, name := range slices.Sorted(maps.Keys(settings)) {
		sets = append(sets, fmt.Sprintf("SET %s = '%s'", name, strings.ReplaceAll(settings[name], "'", "''")))
	}
	after := cc.AfterConnect
	cc.AfterConnect = func(ctx context.Context, conn *pgconn.PgConn) error {
		if _, err := conn.Exec(ctx, strings.Join(sets, ";")).ReadAll(); err != nil {
			return err
		}
		if after != nil {
			return after(ctx, conn)
		}
		return nil
	}
}

var errTransactionPooler = errors.New(
	"a pooler is there that gives each transaction another session: name the server itself, " +
		"or let the pooler keep sessions (PgBouncer: pool_mode = session)")

// keepsSessions checks that one connection's setting survives a statement on another connection.
func keepsSessions(ctx context.Context, one, other *pgconn.PgConn) error {
	const name = "shortline.session"
	mark := fmt.Sprint(rand.Uint64())
	for _, do := range []struct {
		conn *pgconn.PgConn
		sql  string
	}{{one, "SET " + name + " = '" + mark + "'"}, {other, "SET " + name + " = 'another'"}} {
		if _, err := do.conn.Exec(ctx, do.sql).ReadAll(); err != nil {
			return err
		}
	}
	results, err := one.Exec(ctx, "SELECT current_setting('"+name+"', true)").ReadAll()
	if err == nil && string(results[0].Rows[0][0]) != mark {
		err = errTransactionPooler
	}
	return err
}
