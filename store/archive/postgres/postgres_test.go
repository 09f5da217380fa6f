package postgres

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/weftsync/weft/internal/testutil/program"
	"github.com/weftsync/weft/internal/testutil/storeserver"
	"github.com/weftsync/weft/internal/text/shorttext"
	"github.com/weftsync/weft/store/archive"
	"github.com/weftsync/weft/store/archive/archivetest"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func wantError(t *testing.T, err error, want string, unfit bool) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), storeserver.PostgresPassword) ||
		errors.Is(err, archive.ErrUnfit) != unfit || errors.Is(err, archive.ErrNotFound) {
		t.Errorf("got %v, want an error with %q (unfit: %v)", err, want, unfit)
	}
}

func try(t *testing.T, open func(context.Context, Location) (*Backend, error), url string) (*Backend, error) {
	l, err := Parse(url)
	if err != nil {
		return nil, err
	}
	b, err := open(t.Context(), l)
	if err == nil {
		t.Cleanup(b.Close)
	}
	return b, err
}

// queryValue returns the one value of a query.
func queryValue(t *testing.T, b *Backend, sql string) string {
	t.Helper()
	found, err := b.run(t.Context(), statement{sql: sql})
	must(t, err)
	return string(found.Rows[0][0])
}

func TestPostgres(t *testing.T) {
	server := storeserver.Postgres(t)
	url := server.URL("postgres")
	empty := func(t *testing.T) { must(t, server.Exec(t.Context(), "DROP TABLE IF EXISTS weft_objects")) }
	fresh := func(t *testing.T, url string) *Backend {
		empty(t)
		b, err := try(t, Create, url)
		must(t, err)
		return b
	}
	archivetest.Run(t, func(t *testing.T) archive.Backend { return fresh(t, url) })

	t.Run("MissingTable", func(t *testing.T) {
		b := fresh(t, url)
		empty(t)
		_, open := try(t, Open, url)
		_, _, get := b.Get(t.Context(), "a", 1)
		_, put := b.Put(t.Context(), "a", nil, "")
		_, list := b.List(t.Context(), "", "", 1)
		for _, err := range []error{open, get, put, list, b.Delete(t.Context(), "a")} {
			wantError(t, err, "weft archive init", true)
		}
	})
	t.Run("FullDisk", func(t *testing.T) {
		b := fresh(t, url)
		must(t, server.Exec(t.Context(), `CREATE FUNCTION refuse() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RAISE disk_full; END';
			CREATE TRIGGER refuse BEFORE INSERT ON weft_objects EXECUTE FUNCTION refuse()`))
		if _, err := b.Put(t.Context(), "a", nil, ""); !errors.Is(err, archive.ErrFull) {
			t.Errorf("got %v", err)
		}
	})
	t.Run("Rotate", func(t *testing.T) {
		b := fresh(t, url)
		must(t, server.Exec(t.Context(), "CREATE USER next PASSWORD '"+storeserver.PostgresPassword+"'; GRANT SELECT, INSERT, UPDATE ON weft_objects TO next"))
		rotate := func(url string) error {
			l, err := Parse(url)
			must(t, err)
			return b.Rotate(t.Context(), l)
		}
		next := strings.Replace(url, "weft:", "next:", 1)
		wantError(t, rotate(next), "DELETE on weft_objects", false)
		wantError(t, rotate(next+"&pool_max_conns=3"), "requires a restart", false)
		wantError(t, rotate(strings.Replace(next, "@", "7@", 1)), "check the user, the password", true)
		before := queryValue(t, b, "SELECT current_user::text")
		must(t, server.Exec(t.Context(), "GRANT DELETE ON weft_objects TO next"))
		must(t, rotate(next))
		if after := queryValue(t, b, "SELECT current_user::text"); before != "weft" || after != "next" {
			t.Errorf("the user was %s, and is %s", before, after)
		}
	})
	t.Run("StoppedServer", func(t *testing.T) {
		address, err := program.FreeAddr()
		must(t, err)
		b, err := try(t, Open, "postgres://weft@"+address+"/weft")
		must(t, err)
		_, _, err = b.Get(t.Context(), "a", 1)
		if line := shorttext.OneLine(err); !strings.Contains(line, "refused") {
			t.Errorf("the short error lacks the reason: %s", line)
		}
	})
	t.Run("ConcurrentCreation", func(t *testing.T) {
		empty(t)
		var group errgroup.Group
		for range 4 {
			group.Go(func() error { _, err := try(t, Create, url); return err })
		}
		must(t, group.Wait())
	})
	t.Run("Rights", func(t *testing.T) {
		must(t, server.Exec(t.Context(), "CREATE USER limited PASSWORD '"+storeserver.PostgresPassword+"'; REVOKE CREATE ON SCHEMA public FROM PUBLIC"))
		limited := strings.Replace(url, "weft:", "limited:", 1)
		empty(t)
		_, err := try(t, Create, limited)
		wantError(t, err, createTable, false)
		fresh(t, url)
		_, err = try(t, Open, limited)
		wantError(t, err, "grant the user", true)
		must(t, server.Exec(t.Context(), "GRANT SELECT, INSERT, UPDATE, DELETE ON weft_objects TO limited"))
		_, err = try(t, Create, limited)
		must(t, err)
	})
	t.Run("SupabaseRoles", func(t *testing.T) {
		const rights = `SELECT (has_table_privilege('anon', 'weft_objects', 'SELECT') OR has_table_privilege('authenticated', 'weft_objects', 'UPDATE'))::text`
		must(t, server.Exec(t.Context(), "CREATE ROLE anon; CREATE ROLE authenticated; ALTER DEFAULT PRIVILEGES GRANT ALL ON TABLES TO anon, authenticated"))
		b := fresh(t, url)
		if queryValue(t, b, rights) != "false" {
			t.Error("a new table is open to the public roles")
		}
		must(t, server.Exec(t.Context(), "GRANT ALL ON weft_objects TO anon"))
		_, err := try(t, Create, url)
		must(t, err)
		if queryValue(t, b, rights) != "false" {
			t.Error("an existing table stays open to the public roles")
		}
	})
	t.Run("Schema", func(t *testing.T) {
		fresh(t, url)
		must(t, server.Exec(t.Context(), "CREATE SCHEMA other"))
		_, err := try(t, Open, url+"&search_path=other")
		wantError(t, err, "restore a backup there, or run `weft archive init`", true)
		_, err = try(t, Create, url+"&search_path=other")
		must(t, err)
	})
	t.Run("WrongURL", func(t *testing.T) {
		for url, want := range map[string]string{
			server.URL("other"):                          "check the database's name",
			strings.Replace(url, "@", "7@", 1):           "check the user, the password",
			strings.Replace(url, "disable", "please", 1): "sslmode",
		} {
			_, err := try(t, Open, url)
			wantError(t, err, want, true)
		}
	})
	t.Run("Tuning", func(t *testing.T) {
		for was, want := range map[string]string{"": "fillfactor=70", "WITH (fillfactor = 90)": "fillfactor=90"} {
			empty(t)
			must(t, server.Exec(t.Context(), strings.Replace(createTable, "WITH "+storageOptions, was, 1)))
			b, err := try(t, Create, url)
			must(t, err)
			if got := queryValue(t, b, `SELECT reloptions[1] FROM pg_class WHERE relname = 'weft_objects'`); got != want {
				t.Errorf("a table made %q has %s, want %s", was, got, want)
			}
		}
	})
	t.Run("SynchronousCommit", func(t *testing.T) {
		for level, want := range map[string]string{"off": "on", "remote_apply": "remote_apply"} {
			b := fresh(t, url+"&options=-c%20synchronous_commit%3D"+level)
			if got := queryValue(t, b, `SHOW synchronous_commit`); got != want {
				t.Errorf("with the default %s, a statement commits with %s, want %s", level, got, want)
			}
		}
	})
	t.Run("Pooler", func(t *testing.T) {
		pooler := storeserver.PgBouncer(t, server)
		url := pooler.URL("postgres") + "&pgbouncer=true&connection_limit=1&supa=base-pooler.x"
		archivetest.Run(t, func(t *testing.T) archive.Backend { return fresh(t, url) })

		public := fresh(t, url)
		must(t, server.Exec(t.Context(), "CREATE SCHEMA pooled"))
		b, err := try(t, Create, url+"&search_path=pooled&statement_timeout=60000")
		must(t, err)
		_, err = b.Put(t.Context(), "a", nil, "")
		must(t, err)
		if _, _, err := public.Get(t.Context(), "a", 1); !errors.Is(err, archive.ErrNotFound) {
			t.Errorf("another client of the pooler got %v, want ErrNotFound", err)
		}
		if got := queryValue(t, b, `SHOW statement_timeout`); got != "1min" {
			t.Errorf("statement_timeout is %s", got)
		}
		for url, want := range map[string]string{
			pooler.URL("other"):                 "check the database's name",
			strings.Replace(url, "@", "7@", 1):  "check the user, the password",
			url + "&options=-c%20work_mem%3D64": "the pooler takes no options",
		} {
			_, err := try(t, Open, url)
			wantError(t, err, want, true)
		}
	})
	t.Run("Failover", func(t *testing.T) {
		fresh(t, url)
		testFailover(t, server)
	})
	t.Run("PoolSize", func(t *testing.T) {
		for url, want := range map[string]int32{url: defaultMaxConns, url + "&pool_max_conns=3": 3} {
			if got := fresh(t, url).pool.Stat().MaxConns(); got != want {
				t.Errorf("at most %d connections, want %d", got, want)
			}
		}
	})
	t.Run("Outage", func(t *testing.T) {
		server.Stop(time.Minute)
		b, err := try(t, Open, url)
		must(t, err)
		_, _, err = b.Get(t.Context(), "a", 1)
		wantError(t, err, server.Addr, false)
		_, err = try(t, Create, url)
		wantError(t, err, server.Addr, false)
	})
}
