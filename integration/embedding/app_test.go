package embedding

import (
	"errors"
	"net/http"
	"net/url"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"

	"github.com/weftsync/weft/internal/testutil/poll"
	"github.com/weftsync/weft/internal/testutil/redistest"
	"github.com/weftsync/weft/internal/testutil/storeserver"
	"github.com/weftsync/weft/internal/wire/canvas"
)

func TestAppPassesItsOwnTests(t *testing.T) {
	out := inApp(t, []string{"TEST_DATABASE_URL=" + storeserver.Postgres(t).URL("postgres")}, "test", "-count=1", "-v")
	if !strings.Contains(out, "--- PASS: TestDocuments") {
		t.Errorf("the storage's suite has not run:\n%s", out)
	}
}

func TestApp(t *testing.T) {
	path := buildApp(t)
	t.Run("one node", func(t *testing.T) {
		t.Parallel()
		db := storeserver.Postgres(t)
		n := startNode(t, path, "DATABASE_URL="+db.URL("postgres"), "DATA_DIR="+t.TempDir())
		n.hasAlertMetrics(t, "weft_cluster_", "weft_checkpoint_", "weft_archive_", "weft_history_")
		playFailures(t, &db, n)
	})
	t.Run("overlapping instances", func(t *testing.T) {
		t.Parallel()
		playOverlap(t, path)
	})
	t.Run("three nodes", func(t *testing.T) {
		t.Parallel()
		db, redis := storeserver.Postgres(t), freeAddress(t)
		t.Cleanup(redistest.Start(t, redis, t.TempDir()).Kill)
		gossip := []string{freeAddress(t), freeAddress(t), freeAddress(t)}
		var nodes []*node
		for i := range gossip {
			nodes = append(nodes, startNode(t, path, "DATABASE_URL="+db.URL("postgres"), "REDIS_URL=redis://"+redis,
				"GOSSIP_LISTEN="+gossip[i], "JOIN="+gossip[0]))
		}
		nodes[0].hasAlertMetrics(t, "weft_wal_")
		playFailures(t, &db, nodes...)
	})
}

func playFailures(t *testing.T, db *storeserver.Database, nodes ...*node) {
	first, last := nodes[0], nodes[len(nodes)-1]
	ada, bob := enter(t, first, "/signup", "ada"), enter(t, last, "/signup", "bob")
	var pages []*page
	for i := range 12 { // more boards than the storage has connections
		at := i % len(nodes)
		pages = append(pages, openPage(t, ada, ada.newBoard(t, first), "ada", append(nodes[at:len(nodes):len(nodes)], nodes[:at]...)...))
	}
	shared := pages[0].board
	_, err := bob.dial(t.Context(), last, shared, "bob")
	if no, ok := errors.AsType[*canvas.Refusal](err); !ok || no.Status != http.StatusForbidden {
		t.Errorf("a stranger gets %v", err)
	}
	ada.post(t, first, "/boards/"+shared+"/members", url.Values{"name": {"bob"}, "permission": {"readwrite"}})
	pages = append(pages, openPage(t, bob, shared, "bob", nodes...))
	allDraw(t, "at first", pages...)

	cold := ada.newBoard(t, first)
	whileLocked(t, db, func() {
		pages = append(pages, openPage(t, ada, cold, "late", nodes...))
		for _, n := range nodes {
			enter(t, n, "/login", "bob").read(t, n, shared)
			if status, text := n.get(t, "/readyz"); status != http.StatusOK {
				t.Errorf("/readyz is %d: %s", status, text)
			}
		}
		allDraw(t, "while the table is locked", pages[:len(pages)-1]...)
		if len(nodes) > 1 {
			poll.Until(t, "a read of the table to time out", func() bool { return logged("does not answer", nodes...) })
		}
	})
	allDraw(t, "after the lock", pages...)

	db.Restart(t, func(string) {
		pages = append(pages, openPage(t, bob, shared, "early", nodes...))
		poll.Until(t, "an authorization to fail", func() bool { return logged("reason=authorizer_down", nodes...) })
		allDraw(t, "while Postgres is down", pages[:len(pages)-1]...)
	})
	allDraw(t, "after Postgres has restarted", pages...)

	last.Kill()
	last.start(t)
	allDraw(t, "after a kill", pages...)

	copyAndDelete(t, first, ada, pages[1])
	pages = append(pages[:1], pages[2:]...)
	for _, p := range pages {
		p.stop()
	}
	for _, n := range nodes {
		n.terminate(t)
	}
	fromTable := startNode(t, first.path, "DATABASE_URL="+db.URL("postgres"))
	for _, p := range pages {
		p.isIn(t, p.user.read(t, fromTable, p.board), p.acked.Load())
	}
}

func logged(text string, nodes ...*node) (found bool) {
	for _, n := range nodes {
		found = found || strings.Contains(n.Log.String(), text)
	}
	return found
}

// whileLocked locks the boards' table as a migration does, and calls f once saves take all of a pool's connections.
func whileLocked(t *testing.T, db *storeserver.Database, f func()) {
	conn, err := pgx.Connect(t.Context(), db.URL("postgres"))
	must(t, err)
	defer conn.Close(t.Context())
	must(t, pgx.BeginFunc(t.Context(), conn, func(migration pgx.Tx) error {
		_, err := migration.Exec(t.Context(), `alter table boards add column colour text`)
		must(t, err)
		poll.Until(t, "saves to wait for the lock", func() bool {
			var waiting int
			must(t, migration.QueryRow(t.Context(), `select count(*) from pg_locks where not granted`).Scan(&waiting))
			return waiting >= 8
		})
		f()
		return nil
	}))
}

func copyAndDelete(t *testing.T, n *node, owner *user, p *page) {
	notes := p.acked.Load()
	copied := owner.post(t, n, "/boards/"+p.board+"/copy", nil)
	owner.post(t, n, "/boards/"+p.board+"/delete", nil)
	poll.Until(t, "the deleted board's page to stop", func() bool { return p.refused.Load() != nil })
	p.isIn(t, owner.read(t, n, copied), notes)

	blank := owner.newBoard(t, n)
	if got := owner.read(t, n, owner.post(t, n, "/boards/"+blank+"/copy", nil)); len(got) > 0 {
		t.Errorf("the copy of a blank board has %s", got)
	}
	owner.post(t, n, "/boards/"+blank+"/delete", nil)
}
