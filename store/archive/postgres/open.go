package postgres

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/weftsync/weft/store/archive"
)

const (
	createTable = `CREATE TABLE IF NOT EXISTS weft_objects (key text COLLATE "C" PRIMARY KEY, tag bigint NOT NULL, body bytea NOT NULL)`

	// The defaults of pool_max_conns and connect_timeout.
	connections    = 10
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

// Create is like [Open], but needs the server, and creates the table if it is missing.
func Create(ctx context.Context, l Location) (*Backend, error) {
	b, err := newBackend(ctx, l)
	if err != nil {
		return nil, err
	}
	// Look first, since even IF NOT EXISTS needs the right to create tables.
	if err = b.findTable(ctx); errors.Is(err, errNoTable) {
		if _, err = b.pool.Exec(ctx, createTable); err != nil && b.findTable(ctx) == nil {
			err = nil // someone else created it at the same time
		} else if err != nil {
			err = fmt.Errorf("create the table: %w: let the user create tables in a schema of its search_path, or have an administrator run: %s",
				err, createTable)
		}
	}
	if err != nil {
		b.Close()
		return nil, err
	}
	return b, nil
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
	if !l.sized {
		config.MaxConns = connections
	}
	conn := config.ConnConfig
	conn.ConnectTimeout = cmp.Or(conn.ConnectTimeout, connectTimeout)
	conn.RuntimeParams["application_name"] = cmp.Or(conn.RuntimeParams["application_name"], "weft")
	pool, err := pgxpool.NewWithConfig(context.WithoutCancel(ctx), config)
	return &Backend{pool}, err
}

func (b *Backend) findTable(ctx context.Context) error {
	_, err := b.pool.Exec(ctx, `SELECT key, tag, body FROM weft_objects LIMIT 0`)
	return b.explain(err)
}

var errNoTable = fmt.Errorf("%w: the table weft_objects does not exist: check the database and search_path in the URL, "+
	"or run `weft archive init` to start a new archive", archive.ErrUnfit)

// explain says what to do about an error, which may be nil.
func (b *Backend) explain(err error) error {
	e, ok := errors.AsType[*pgconn.PgError](err)
	if !ok {
		return err
	}
	advice := ""
	switch e.Code {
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
	case "53300": // too_many_connections
		return fmt.Errorf("%w: raise the server's max_connections, or lower pool_max_conns in the URL", e)
	case "25006": // read_only_sql_transaction
		b.pool.Reset() // after a failover, new connections reach the new primary
		return fmt.Errorf("%w: the URL must lead to the primary server", e)
	default:
		return err
	}
	return fmt.Errorf("%w: %w: %s", archive.ErrUnfit, e, advice)
}
