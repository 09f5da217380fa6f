package postgres

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"sync/atomic"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
)

// login is the user and password of new connections.
type login struct{ user, password string }

// useLogin makes a pool's new connections read their login from the result.
func useLogin(config *pgxpool.Config) *atomic.Pointer[login] {
	current := new(atomic.Pointer[login])
	current.Store(&login{config.ConnConfig.User, config.ConnConfig.Password})
	prepare := config.BeforeConnect
	config.BeforeConnect = func(ctx context.Context, c *pgx.ConnConfig) error {
		l := current.Load()
		c.User, c.Password = l.user, l.password
		if prepare == nil {
			return nil
		}
		return prepare(ctx, c)
	}
	return current
}

// findMissingRights finds the rights that the user lacks, on the table of the log only if $1 is true.
const findMissingRights = `SELECT right_name || ' on ' || table_name
	FROM unnest(ARRAY['weft_objects', 'weft_wal']) table_name, unnest(ARRAY['SELECT', 'INSERT', 'UPDATE', 'DELETE']) right_name
	WHERE CASE WHEN table_name = 'weft_objects' OR $1::boolean THEN NOT has_table_privilege(table_name, right_name) END`

// Rotate changes the user and the password to those of l, once a new connection has shown that they work. After an
// error, the previous ones stay in use. Nothing else in the URL may differ.
func (b *Backend) Rotate(ctx context.Context, l Location) error {
	trial, err := newBackend(ctx, l)
	if err != nil {
		return err
	}
	defer trial.Close()
	// Without a database in the URL, the user's name selects it.
	if trial.place != b.place || trial.pool.Config().ConnConfig.Database != b.pool.Config().ConnConfig.Database {
		return errors.New("more than the user and the password has changed, which requires a restart")
	}
	missing, err := trial.run(ctx, statement{sql: findMissingRights, args: []string{strconv.FormatBool(b.logging.Load())}})
	if err != nil {
		return err
	}
	if len(missing.Rows) > 0 {
		return fmt.Errorf("the user lacks a right: grant it %s", missing.Rows[0][0])
	}
	next := trial.login.Load()
	if b.login.Swap(next).user != next.user {
		b.pool.Reset() // the previous user is about to lose its rights
	}
	return nil
}
