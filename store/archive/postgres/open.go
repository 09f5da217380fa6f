package postgres

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/weftsync/weft/internal/flow"
	"github.com/weftsync/weft/store/archive"
)

const (
	// storageOptions suits rows that are replaced every few seconds. Free space in each page lets a new version of a
	// row stay there, which avoids an index update. Autovacuum would by default wait until a fifth of the table is dead.
	storageOptions = `(fillfactor = 70, autovacuum_vacuum_scale_factor = 0.01, toast.autovacuum_vacuum_scale_factor = 0.01)`
	createTable    = `CREATE TABLE IF NOT EXISTS weft_objects (key text COLLATE "C" PRIMARY KEY, tag bigint NOT NULL, body bytea NOT NULL) WITH ` + storageOptions
	// findUntuned finds the table if it has no options and the user may give it some.
	findUntuned = `SELECT relname::text FROM pg_class WHERE oid = 'weft_objects'::regclass AND reloptions IS NULL AND pg_has_role(relowner, 'USAGE')`
	// findPublicRoles finds the roles that Supabase's HTTP API gives to visitors and to an app's users, if they may use the table.
	findPublicRoles = `SELECT rolname::text FROM pg_roles WHERE rolname IN ('anon', 'authenticated') AND has_table_privilege(oid, $1::text, 'SELECT, INSERT, UPDATE, DELETE')`

	// connectTimeout is the default of connect_timeout.
	connectTimeout = 10 * time.Second
)

// Open returns the backend for a database. If the server refuses the user, or lacks the database or the
// table, the error wraps [archive.ErrUnfit]. A server that cannot be reached fails only the later calls,
// so that a program can start during an outage.
func Open(ctx context.Context, l Location) (*Backend, error) {
	b, err := newBackend(ctx, l)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, connectTimeout)
	defer cancel()
	if err := b.findTable(ctx); errors.Is(err, archive.ErrUnfit) {
		b.Close()
		return nil, err
	}
	return b, nil
}

// Create is like [Open], but needs the server, and creates the table if it is missing. If the user owns a
// table without storage options, as release 0.3 made it, Create sets them. It also revokes the owner's
// grants on the table to Supabase's roles anon and authenticated.
func Create(ctx context.Context, l Location) (*Backend, error) {
	b, err := newBackend(ctx, l)
	if err != nil {
		return nil, err
	}
	// Look first, since even IF NOT EXISTS needs the right to create tables.
	if err = b.findTable(ctx); errors.Is(err, errNoTable) {
		err = b.createTable(ctx)
	} else if err == nil {
		b.tune(ctx)
	}
	if err == nil {
		err = b.revokePublicAccess(ctx, "weft_objects")
	}
	if err != nil {
		b.Close()
		return nil, err
	}
	return b, nil
}

func (b *Backend) createTable(ctx context.Context) error {
	_, err := b.run(ctx, statement{sql: createTable})
	if err == nil || b.findTable(ctx) == nil { // someone else may have created it at the same time
		return nil
	}
	if e, ok := errors.AsType[*pgconn.PgError](err); ok {
		err = e // without the advice for a table that exists
	}
	return fmt.Errorf("create the table: %w: let the user create tables in a schema of its search_path, or have an administrator run: %s",
		err, createTable)
}

// revokePublicAccess revokes the grants on a table from Supabase's public roles. Default privileges there may grant
// them every new table, and anyone with the project's public key could then read and change every room.
func (b *Backend) revokePublicAccess(ctx context.Context, table string) error {
	found, err := b.run(ctx, statement{sql: findPublicRoles, args: []string{table}})
	if err != nil {
		return err
	}
	for _, role := range found.Rows {
		if _, err := b.run(ctx, statement{sql: `REVOKE ALL ON ` + table + ` FROM ` + string(role[0])}); err != nil {
			return fmt.Errorf("revoke the rights of the role %s on %s: %w", role[0], table, err)
		}
	}
	return nil
}

// tune gives an existing table its options. The table works without them, so a failure stops nothing.
func (b *Backend) tune(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, connectTimeout) // the change waits for a vacuum in progress
	defer cancel()
	if found, err := b.run(ctx, statement{sql: findUntuned}); err == nil && len(found.Rows) > 0 {
		_, _ = b.run(ctx, statement{sql: `ALTER TABLE weft_objects SET ` + storageOptions})
	}
}

func newBackend(ctx context.Context, l Location) (*Backend, error) {
	if l.url == "" {
		return nil, errors.New("the location must come from Parse")
	}
	config, err := pgxpool.ParseConfig(l.url)
	if err != nil {
		if e, ok := errors.AsType[*pgconn.ParseConfigError](err); ok {
			e.ConnString = l.name // pgx does not promise to hide the password
		}
		return nil, fmt.Errorf("%w: check the URL and the PG variables: %w", archive.ErrUnfit, err)
	}
	usePrimary(config)
	configurePool(config, l)
	conn := config.ConnConfig
	conn.ConnectTimeout = cmp.Or(conn.ConnectTimeout, connectTimeout)
	conn.RuntimeParams["application_name"] = cmp.Or(conn.RuntimeParams["application_name"], "weft")
	for _, name := range ignoredParams {
		delete(conn.RuntimeParams, name)
	}
	b := &Backend{settings: &map[string]string{}, logging: new(atomic.Bool), ordinary: flow.NewSemaphore(max(1, int(config.MaxConns)-1))}
	b.login, b.place = useLogin(config), l.place
	b.slots = flow.NewSemaphore(int(config.MaxConns))
	for _, name := range []string{"search_path", "statement_timeout"} { // a pooler refuses these when a client connects
		if value, ok := conn.RuntimeParams[name]; ok {
			(*b.settings)[name] = value
			delete(conn.RuntimeParams, name)
		}
	}
	config.ShouldPing = func(context.Context, pgxpool.ShouldPingParams) bool { return false } // run deals with dead connections
	b.pool, err = pgxpool.NewWithConfig(context.WithoutCancel(ctx), config)
	return b, err
}

func (b *Backend) findTable(ctx context.Context) error {
	_, err := b.run(ctx, statement{sql: `SELECT key, tag::text, body FROM weft_objects LIMIT 0`})
	return err
}

var errNoTable = fmt.Errorf("%w: the table weft_objects does not exist: check the database and search_path in the URL, "+
	"restore a backup there, or run `weft archive init` to start a new archive", archive.ErrUnfit)

// explain says what to do about an error, which may be nil.
func (b *Backend) explain(err error) error {
	e, ok := errors.AsType[*pgconn.PgError](err)
	if !ok && errors.Is(err, pgconn.ErrStandbyConnection) {
		return fmt.Errorf("no host in the URL answers as the primary server: %w", err)
	} else if !ok {
		return err
	}
	advice := ""
	switch codeOf(e) {
	case "42P01": // undefined_table
		return errNoTable
	case "42703": // undefined_column
		advice = "the table weft_objects is not Weft's: choose another database or search_path"
	case "3D000": // invalid_catalog_name
		advice = "check the database's name, or create it and run `weft archive init`"
	case "28000", "28P01": // invalid_authorization_specification, invalid_password
		advice = "check the user, the password and sslmode in the URL, and the server's pg_hba.conf"
	case "42501": // insufficient_privilege
		advice = "grant the user SELECT, INSERT, UPDATE and DELETE on weft_objects"
	case refusedOptions:
		advice = "the pooler takes no options: remove them from the URL and from PGOPTIONS, and choose a schema with search_path=NAME"
	case tooManyConnections:
		return fmt.Errorf("%w: raise the server's max_connections, or lower pool_max_conns in the URL", e)
	case "53100": // disk_full
		return fmt.Errorf("%w: %w", archive.ErrFull, e)
	case dataCorrupted, indexCorrupted:
		return fmt.Errorf("%w: see docs/reference/storage-details.md#a-damaged-page-in-postgres", e)
	case "25006": // read_only_sql_transaction
		b.pool.Reset() // after a failover, new connections reach the new primary
		return fmt.Errorf("%w: the URL must lead to the primary server", e)
	default:
		return err
	}
	return fmt.Errorf("%w: %w: %s", archive.ErrUnfit, e, advice)
}

// refusedOptions stands for an error that only a pooler has, and that has no code of its own.
const refusedOptions = "options"

// codeOf returns the code of an error. PgBouncer gives all of its own the same, so their text decides.
func codeOf(e *pgconn.PgError) string {
	switch {
	case e.Code != "08P01": // protocol_violation
	case strings.Contains(e.Message, "authentication failed"):
		return "28P01"
	case strings.HasPrefix(e.Message, "no such database"):
		return "3D000"
	case strings.HasPrefix(e.Message, "no more connections allowed"):
		return tooManyConnections
	case strings.HasPrefix(e.Message, "unsupported startup parameter") && strings.Contains(e.Message, "options"):
		return refusedOptions
	}
	return e.Code
}
