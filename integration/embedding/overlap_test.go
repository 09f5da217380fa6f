package embedding

import (
	"context"
	"syscall"
	"testing"

	"github.com/jackc/pgx/v5"

	"github.com/weftsync/weft/internal/testutil/poll"
	"github.com/weftsync/weft/internal/testutil/storeserver"
)

const lockHolder = `from pg_locks where locktype = 'advisory' and objid = 2 and granted`

// playOverlap runs instances without Redis side by side, each with a disk of its own.
func playOverlap(t *testing.T, path string) {
	db := storeserver.Postgres(t)
	launch := func() *node {
		n := newNode(t, path, "DATABASE_URL="+db.URL("postgres"), "DATA_DIR="+t.TempDir())
		n.launch(t)
		return n
	}
	waits := func(n *node) {
		poll.Until(t, "the second instance to wait", func() bool { return logged("waiting until the other instance stops", n) })
	}
	old := launch()
	old.awaitReady(t)
	ada := enter(t, old, "/signup", "ada")
	board := ada.newBoard(t, old)
	next := launch()
	waits(next)
	pages := []*page{openPage(t, ada, board, "first", old, next), openPage(t, ada, board, "second", next, old)}
	allDraw(t, "during the overlap", pages...)

	// The holder takes its lock again, although another instance waits for it.
	conn, err := pgx.Connect(t.Context(), db.URL("postgres"))
	must(t, err)
	defer conn.Close(t.Context())
	cutLock := func() (pid int) {
		must(t, conn.QueryRow(t.Context(), `select pid, pg_terminate_backend(pid) `+lockHolder).Scan(&pid, nil))
		return pid
	}
	cut := cutLock()
	poll.Until(t, "the lock to be taken again", func() bool {
		var pid int
		return conn.QueryRow(t.Context(), `select pid `+lockHolder).Scan(&pid) == nil && pid != cut
	})
	allDraw(t, "after the lock's connection was cut", pages...)

	old.terminate(t)
	next.awaitReady(t)
	allDraw(t, "after the deploy", pages...)
	for _, p := range pages {
		p.stop()
		p.isIn(t, ada.read(t, next, board), p.acked.Load())
	}

	// A holder that is paused for so long that another takes over must not go on.
	must(t, next.Signal(syscall.SIGSTOP))
	cutLock()
	third := launch()
	third.awaitReady(t)
	late := openPage(t, ada, board, "late", third)
	allDraw(t, "after the takeover", late)
	late.stop()
	third.terminate(t)
	must(t, next.Signal(syscall.SIGCONT))
	ctx, cancel := context.WithTimeout(t.Context(), poll.Timeout)
	defer cancel()
	if code, err := next.ExitCode(ctx); code != 1 || !logged("another instance has taken over", next) {
		t.Errorf("the replaced instance: status %d, %v", code, err)
	}
	last := launch()
	last.awaitReady(t)
	late.isIn(t, ada.read(t, last, board), late.acked.Load())
}
