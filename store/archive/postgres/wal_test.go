package postgres

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/weftsync/weft/internal/storage/wal"
	"github.com/weftsync/weft/internal/testutil/poll"
	"github.com/weftsync/weft/internal/testutil/storeserver"
	"github.com/weftsync/weft/store/archive"
)

func TestLogTable(t *testing.T) {
	server, ctx := storeserver.Postgres(t), t.Context()
	must(t, server.Exec(ctx, `CREATE ROLE anon; ALTER DEFAULT PRIVILEGES GRANT ALL ON TABLES TO anon; CREATE ROLE app LOGIN PASSWORD '`+storeserver.PostgresPassword+`'`))
	b, err := try(t, Create, server.URL("postgres"))
	must(t, err)
	_, err = b.Put(ctx, "archive", []byte(`{"holder":{"token":"first"}}`), "")
	must(t, errors.Join(err, server.Exec(ctx, `GRANT ALL ON weft_objects TO app; REVOKE CREATE ON SCHEMA public FROM PUBLIC`)))
	limited, err := try(t, Open, strings.Replace(server.URL("postgres"), "weft:", "app:", 1))
	must(t, err)
	refused := func(advice string) {
		t.Helper()
		if err := wal.SegmentsOf(limited, "").Prepare(ctx); !errors.Is(err, wal.ErrUnfit) || !strings.Contains(err.Error(), advice) {
			t.Errorf("got %v, want %q", err, advice)
		}
	}
	log := wal.SegmentsOf(b, "first")
	wantSegments := func(want ...string) {
		t.Helper()
		numbers, err := log.List(ctx)
		must(t, err)
		var got []string
		for _, n := range slices.Sorted(slices.Values(numbers)) {
			data, err := log.Read(ctx, n)
			must(t, err)
			got = append(got, string(data))
		}
		if !slices.Equal(got, want) {
			t.Fatalf("the table has %q, want %q", got, want)
		}
	}
	wantSegments()
	refused("CREATE TABLE")
	must(t, log.Prepare(ctx))
	refused("grant the user")
	if queryValue(t, b, `SELECT has_table_privilege('anon', 'weft_wal', 'SELECT')::text`) != "false" {
		t.Error("a public role may read the log")
	}
	must(t, errors.Join(log.Append(ctx, 1, 0, []byte("a")), log.Append(ctx, 1, 1, []byte("\xff")), log.Append(ctx, 1, 1, []byte("\xff")), log.Append(ctx, 2, 0, []byte("c"))))
	wantSegments("a\xff", "c")
	must(t, errors.Join(log.Replace(ctx, 1, []byte("d")), log.Replace(ctx, 2, nil)))
	wantSegments("d")

	if err := log.Append(ctx, 3, 0, []byte("x")); !errors.Is(err, wal.ErrLost) {
		t.Errorf("without a marker nothing vouches for a removed row, but got %v", err)
	}
	for n := range int64(20) { // four rows fill a page
		must(t, log.Append(ctx, 3, n, []byte(strings.Repeat("x", 1800))))
	}
	path := queryValue(t, b, `SELECT pg_relation_filepath('weft_wal')`)
	server.Restart(t, func(dir string) {
		pages, err := os.ReadFile(filepath.Join(dir, path))
		must(t, err)
		pages[2*8192+4000]++
		must(t, os.WriteFile(filepath.Join(dir, path), pages, 0o600))
	})
	if err := log.Append(ctx, 4, 0, []byte("y")); !errors.Is(err, wal.ErrRestarted) || log.Append(ctx, 4, 0, []byte("y")) != nil {
		t.Errorf("after a restart, got %v", err)
	}
	must(t, wal.Preflight(ctx, wal.SegmentsOf(b, ""), "id"))
	if _, err := wal.Read(ctx, log); !errors.Is(err, wal.ErrUnreadable) || !strings.Contains(err.Error(), "was rebuilt") {
		t.Errorf("with a damaged page, got %v", err)
	}
	wantSegments("d", strings.Repeat("x", 16*1800), "y")
	must(t, errors.Join(log.Replace(ctx, 3, nil), log.Replace(ctx, 4, nil)))

	// A commit that begins during a takeover waits for the takeover, and then fails.
	conn, err := b.acquire(ctx)
	must(t, err)
	defer b.release(conn)
	takeover, err := conn.Begin(ctx)
	must(t, err)
	_, err = takeover.Exec(ctx, `UPDATE weft_objects SET body = '{"holder":{"token":"new"}}'`)
	must(t, err)
	late := make(chan error, 1)
	go func() { late <- log.Append(ctx, 1, 1, []byte("late")) }()
	poll.Until(t, "the commit to wait", func() bool { return queryValue(t, b, `SELECT count(*)::text FROM pg_locks WHERE NOT granted`) != "0" })
	must(t, takeover.Commit(ctx))
	for _, err := range []error{<-late, log.Replace(ctx, 1, nil), log.Replace(ctx, 1, []byte("e")), wal.SegmentsOf(b, "").Replace(ctx, 1, nil)} {
		if !errors.Is(err, archive.ErrFenced) {
			t.Errorf("got %v", err)
		}
	}
	wantSegments("d")
}

func TestLogTableDistinguishesRestartFromLoss(t *testing.T) {
	server, ctx := storeserver.Postgres(t), t.Context()
	b, err := try(t, Create, server.URL("postgres")+"&pool_max_conns=3")
	must(t, err)
	_, err = b.Put(ctx, "archive", []byte(`{"holder":{"token":"first"}}`), "")
	log := wal.SegmentsOf(b, "first")
	must(t, errors.Join(err, log.Prepare(ctx), log.Replace(ctx, 0, []byte("open"))))
	var segment int64
	appends := func(want error) {
		t.Helper()
		segment++
		if err := log.Append(ctx, segment, 0, []byte("a")); !errors.Is(err, want) {
			t.Fatalf("got %v, want %v", err, want)
		}
	}
	trim := func() { must(t, log.Replace(ctx, segment, nil)) }
	restore := func() { must(t, server.Exec(ctx, `DELETE FROM weft_wal; INSERT INTO weft_wal TABLE dump`)) }
	appends(nil)
	trim()
	server.Restart(t, func(string) {})
	appends(wal.ErrRestarted)
	must(t, server.Exec(ctx, `CREATE TABLE dump AS TABLE weft_wal`))
	for _, steps := range [][]func(){{restore}, {trim, restore}, {restore, trim}} {
		appends(nil)
		for _, step := range steps {
			step()
		}
		appends(wal.ErrLost)
	}

	t.Run("a commit does not wait behind other statements", func(t *testing.T) {
		busy, stop := context.WithCancel(ctx)
		var otherParams sync.WaitGroup
		defer otherParams.Wait()
		defer stop()
		for range 50 {
			otherParams.Go(func() { _, _ = b.run(busy, statement{sql: `SELECT pg_sleep(60)::text`}) })
		}
		poll.Until(t, "the statements to begin", func() bool { return b.pool.Stat().AcquiredConns() >= 2 })
		soon, cancel := context.WithTimeout(ctx, 20*time.Second)
		defer cancel()
		must(t, log.Append(soon, segment, 1, []byte("b")))
	})
}
