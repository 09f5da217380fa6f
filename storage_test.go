package weft_test

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/jackc/pgx/v5/stdlib"

	"github.com/weftsync/weft"
	"github.com/weftsync/weft/internal/flow"
	"github.com/weftsync/weft/internal/testutil/poll"
	"github.com/weftsync/weft/internal/testutil/program"
	"github.com/weftsync/weft/internal/testutil/storeserver"
	"github.com/weftsync/weft/room"
	"github.com/weftsync/weft/store/archive"
	"github.com/weftsync/weft/store/archive/archivetest"
	"github.com/weftsync/weft/store/archive/postgres"
	"github.com/weftsync/weft/store/storetest"
	"github.com/weftsync/weft/wefttest"
)

// faultyTable is a table whose calls may fail or hang.
type faultyTable struct {
	table
	fault atomic.Pointer[func(ctx context.Context, saves bool, id string) error]
}

func (b *faultyTable) set(fault func(ctx context.Context, saves bool, id string) error) {
	b.fault.Store(&fault)
}

func (b *faultyTable) check(ctx context.Context, saves bool, id string) error {
	if fault := b.fault.Load(); fault != nil {
		return (*fault)(ctx, saves, id)
	}
	return nil
}

func (b *faultyTable) Load(ctx context.Context, id string) (*weft.Snapshot, error) {
	if err := b.check(ctx, false, id); err != nil {
		return nil, err
	}
	return b.table.Load(ctx, id)
}

func (b *faultyTable) Save(ctx context.Context, id string, doc *weft.Snapshot) error {
	if err := b.check(ctx, true, id); err != nil {
		return err
	}
	return b.table.Save(ctx, id, doc)
}

func (b *faultyTable) rejectSavesOf(bad string, err error) {
	b.set(func(_ context.Context, saves bool, id string) error {
		if saves && id == bad {
			return err
		}
		return nil
	})
}

func note(name, text string) string {
	return fmt.Sprintf(`{"%s/Note":{"_exists":true,"text":%q}}`, name, text)
}

// open starts a server whose Close the test checks itself.
func open(t *testing.T, c weft.Config) *weft.Server {
	t.Helper()
	c.Authorize = authorize
	if tune := c.Tune; c.Redis != "" {
		c.GossipListen = freeAddress(t)
		c.Tune = func(s *weft.Settings) {
			if s.Cluster.PeerListen = "127.0.0.1:0"; tune != nil {
				tune(s)
			}
		}
	}
	if _, isArchive := c.Storage.(*archive.Archive); c.Storage != nil && !isArchive {
		c.NoLog = c.DataDir == ""
	}
	server, err := weft.Open(t.Context(), c)
	must(t, err)
	t.Cleanup(func() { _ = server.Close(context.Background()) })
	return server
}

func write(t *testing.T, s *weft.Server, id, patch string) {
	t.Helper()
	if _, err := s.Rooms().Info(t.Context(), id); errors.Is(err, room.ErrNoRoom) {
		_, err = s.Rooms().Create(t.Context(), id, nil)
		must(t, err)
	}
	_, err := s.Rooms().Write(t.Context(), id, room.Write{Patches: []byte("[" + patch + "]")})
	must(t, err)
}

func TestRejectedBoardHarmsNoOther(t *testing.T) {
	t.Parallel()
	for _, mode := range []string{"one node", "cluster"} {
		t.Run(mode, func(t *testing.T) {
			t.Parallel()
			var lines program.Log
			boards := new(faultyTable)
			c := weft.Config{Storage: boards, Logger: logTo(&lines)}
			if mode == "cluster" {
				c.Redis = startRedis(t)
			} else {
				c.DataDir = t.TempDir()
			}
			server := open(t, c)
			for _, id := range []string{"bad", "erased"} {
				write(t, server, id, note("first", "saved"))
				must(t, server.Rooms().Flush(t.Context(), id))
			}
			errKey := errors.New("violates a foreign key")
			boards.set(func(_ context.Context, saves bool, id string) error {
				if saves && id != "good" {
					return errKey
				}
				return nil
			})
			write(t, server, "bad", note("second", "unsaved"))
			fails := func(what string, err error) {
				t.Helper()
				if err == nil || !strings.Contains(err.Error(), errKey.Error()) || errors.Is(err, context.DeadlineExceeded) {
					t.Errorf("%s returns %v", what, err)
				}
			}
			fails("Flush", server.Rooms().Flush(t.Context(), "bad"))
			fails("Erase", server.Rooms().Erase(t.Context(), "erased", time.Hour, room.Guard{}))
			write(t, server, "good", note("n", "fine"))
			must(t, server.Rooms().Flush(t.Context(), "good"))

			status, ready := call(server.Admin(), http.MethodGet, "/readyz?verbose", "")
			if status != http.StatusOK || !strings.Contains(ready, `"bad": `+errKey.Error()) || strings.Contains(ready, "rooms: ok") {
				t.Errorf("/readyz is %d:\n%s", status, ready)
			}
			if _, metrics := call(server.Admin(), http.MethodGet, "/metrics", ""); !strings.Contains(metrics, "\nweft_rooms_unsaved 2\n") {
				t.Error("the metric does not count both rooms")
			}
			if !strings.Contains(lines.String(), "room=bad") {
				t.Errorf("the log does not name the room:\n%s", &lines)
			}
			ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
			defer cancel()
			fails("Close", server.Close(ctx))
			if ctx.Err() != nil {
				t.Error("Close has tried until its deadline")
			}

			boards.fault.Store(nil)
			must(t, open(t, c).Close(t.Context()))
			if !strings.Contains(boards.row("bad"), "unsaved") || strings.Contains(boards.row("erased"), "saved") {
				t.Errorf("after the next start, the rows are %s and %s", boards.row("bad"), boards.row("erased"))
			}
		})
	}
}

func TestCloseWaitsForAStorageThatIsUnavailable(t *testing.T) {
	t.Parallel()
	boards := new(faultyTable)
	server := wefttest.Start(t, weft.Config{Storage: boards})
	var tries atomic.Int32
	boards.set(func(_ context.Context, saves bool, _ string) error {
		if saves && tries.Add(1) <= 9 { // more than a rejection gets
			return os.ErrDeadlineExceeded
		}
		return nil
	})
	server.Join("board", "token").Edit(note("n", "kept"))
	if err := server.Close(t.Context()); err != nil || !strings.Contains(boards.row("board"), "kept") {
		t.Errorf("Close returns %v, and the row is %s", err, boards.row("board"))
	}
}

func TestBoardThatIsGoneIsDropped(t *testing.T) {
	t.Parallel() // a room stays in Redis for ten seconds
	singleAndCluster(t, func(t *testing.T, start func(weft.Config) (a, b *wefttest.Server)) {
		boards, photos, dir := new(faultyTable), new(archivetest.Memory), t.TempDir()
		a, b := start(weft.Config{Storage: boards, DataDir: dir, FileBackend: photos})
		pages := map[string]*wefttest.Page{}
		for _, id := range []string{"board", "erased"} {
			pages[id] = a.Join(id, "ada")
			pages[id].Edit(note("n1", "the secret"))
			must(t, b.Rooms().Flush(t.Context(), id))
		}
		call(a, http.MethodPut, "/?roomId=board&clientId=c&file=photo", "pixels")
		boards.rows.Clear()
		boards.set(func(context.Context, bool, string) error { return fmt.Errorf("no row: %w", weft.ErrGone) })
		must(t, b.Rooms().Erase(t.Context(), "erased", time.Hour, room.Guard{}))

		pages["board"].Edit(note("n2", "the secret"))
		if err := b.Rooms().Flush(t.Context(), "board"); !errors.Is(err, weft.ErrGone) {
			t.Errorf("Flush returns %v", err)
		}
		poll.Until(t, "the page to be closed", func() bool {
			err := pages["board"].Refresh("ada")
			return err != nil && strings.Contains(err.Error(), "deleted")
		})
		poll.Until(t, "the room to leave memory and Redis", func() bool {
			if alone, ok := a.Rooms().(*room.Manager); ok {
				_, has := alone.Existing("board")
				return !has
			}
			one, _ := a.Rooms().ArchiveStatus()
			other, _ := b.Rooms().ArchiveStatus()
			return one.Cooled+other.Cooled > 0
		})
		must(t, filepath.WalkDir(dir, func(path string, _ fs.DirEntry, err error) error {
			if text, _ := os.ReadFile(path); strings.Contains(string(text), "the secret") {
				t.Errorf("%s has the content", path)
			}
			return err
		}))
		if _, ready := call(a.Admin(), http.MethodGet, "/readyz?verbose", ""); !strings.Contains(ready, "rooms: ok") {
			t.Error(ready)
		}

		must(t, b.Rooms().Erase(t.Context(), "board", time.Hour, room.Guard{}))
		if left, err := photos.List(t.Context(), "", "", 10); len(left) > 0 || err != nil {
			t.Errorf("after Erase the backend has %q: %v", left, err)
		}
	})
}

func TestRowThatComesBackIsNotOverwritten(t *testing.T) {
	t.Parallel()
	singleAndCluster(t, func(t *testing.T, start func(weft.Config) (a, b *wefttest.Server)) {
		boards := new(faultyTable)
		a, b := start(weft.Config{Storage: boards})
		page := a.Join("board", "ada")
		page.Edit(note("n1", "from the trash"))
		must(t, b.Rooms().Flush(t.Context(), "board"))
		row := boards.row("board")
		boards.rows.Clear()
		boards.rejectSavesOf("board", weft.ErrGone)
		page.Edit(note("n2", "too late"))
		if err := b.Rooms().Flush(t.Context(), "board"); !errors.Is(err, weft.ErrGone) {
			t.Fatalf("Flush returns %v", err)
		}

		boards.rows.Store("board", []byte(row))
		boards.fault.Store(nil)
		var opened atomic.Pointer[wefttest.Page]
		var pages sync.WaitGroup
		retrying, stop := context.WithCancel(t.Context())
		defer pages.Wait()
		defer stop()
		for _, node := range []*wefttest.Server{a, b, a, b} { // refused joins must not keep the room closed
			pages.Go(func() {
				for opened.Load() == nil && flow.Sleep(retrying, 20*time.Millisecond, nil) {
					if page, err := node.TryJoin("board", "ada"); err == nil {
						opened.Store(page)
					}
				}
			})
		}
		poll.Until(t, "the board to open again", func() bool { return opened.Load() != nil })
		page = opened.Load()
		page.Edit(note("n3", "later"))
		must(t, b.Rooms().Flush(t.Context(), "board"))
		if row := boards.row("board"); !strings.Contains(row, "from the trash") || !strings.Contains(row, "later") {
			t.Errorf("the row is %s", row)
		}
	})
}

func TestBoardsOpenAgainAfterAStall(t *testing.T) {
	if testing.Short() {
		t.Skip("it needs redis-server")
	}
	t.Parallel()
	boards := new(faultyTable)
	var locked atomic.Bool
	boards.set(func(ctx context.Context, _ bool, id string) error {
		if !strings.HasPrefix(id, "board-") {
			t.Errorf("the storage is asked for %q", id)
		}
		if locked.Load() || id == "board-that-hangs" {
			<-ctx.Done()
			return ctx.Err()
		}
		return nil
	})
	server := open(t, weft.Config{Storage: boards, Redis: startRedis(t), Logger: logTo(new(program.Log))})
	write(t, server, "board-1", note("n", "before"))
	must(t, server.Rooms().Flush(t.Context(), "board-1"))
	create := func(id string) error {
		_, err := server.Rooms().Create(t.Context(), id, nil)
		return err
	}
	locked.Store(true)
	if create("board-that-hangs") == nil {
		t.Fatal("a board has opened during the stall")
	}
	poll.Until(t, "the node to stop waiting for the table", func() bool {
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		_, err := server.Rooms().Document(ctx, "board-2")
		return ctx.Err() == nil && err != nil
	})
	locked.Store(false)
	poll.Until(t, "another board to open", func() bool { return create("board-3") == nil })
}

func TestConcurrentSavesAreLimited(t *testing.T) {
	const rooms = 40
	// Each of a cluster's two nodes has the limit, whose default there is 64.
	for tuned, want := range map[int]struct{ alone, shared int32 }{0: {32, rooms}, 3: {3, 6}} {
		singleAndCluster(t, func(t *testing.T, start func(weft.Config) (a, b *wefttest.Server)) {
			boards, release := new(faultyTable), make(chan struct{})
			var running atomic.Int32
			boards.set(func(_ context.Context, saves bool, _ string) error {
				if saves {
					running.Add(1)
					<-release
				}
				return nil
			})
			a, b := start(weft.Config{Storage: boards, Tune: func(s *weft.Settings) {
				s.Rooms.SavesAtOnce, s.Rooms.SaveInterval, s.Cluster.ArchiveInterval = tuned, time.Millisecond, time.Millisecond
			}})
			defer close(release)
			for i := range rooms {
				a.Join(fmt.Sprint("board", i), "token").Edit(note("n", "text"))
			}
			limit := want.alone
			if a != b {
				limit = want.shared
			}
			poll.Until(t, "the saves to begin", func() bool { return running.Load() >= limit })
			a.Join("last", "token").Edit(note("n", "text"))
			if got := running.Load(); limit < rooms && got > limit {
				t.Errorf("%d saves run at once, want %d", got, limit)
			}
		})
	}
}

func TestRowThatAppearsIsLoaded(t *testing.T) {
	boards := new(table)
	server := wefttest.Start(t, weft.Config{Storage: boards})
	server.Join("template", "token").Edit(note("n", "agenda"))
	must(t, server.Rooms().Flush(t.Context(), "template"))
	for id, look := range map[string]func(id string){
		"asked for": func(id string) { _, _ = server.Rooms().Info(t.Context(), id) },
		"visited": func(id string) {
			server.Join(id, "token").Close()
			poll.Until(t, "the page to leave", func() bool {
				sessions, _ := server.Rooms().Sessions(t.Context(), id)
				return len(sessions) == 0
			})
		},
	} {
		look(id)
		boards.rows.Store(id, []byte(boards.row("template")))
		if got := server.Join(id, "token").Read(); got["n/Note"]["text"] != "agenda" {
			t.Errorf("the copy that was %s opens as %v", id, got)
		}
	}
}

func TestClusterLoadsWhatASingleNodeSaved(t *testing.T) {
	t.Parallel()
	boards, lines := new(faultyTable), new(program.Log)
	shared := weft.Config{Storage: boards, Redis: startRedis(t), Logger: logTo(lines)}
	var wide []string
	for i := range 100 {
		wide = append(wide, fmt.Sprintf(`"f%d":0`, i))
	}
	server := open(t, shared)
	write(t, server, "plan", `{"a/N":{"_exists":true,"early":0,"alone":0,"late":0,"both":0,`+strings.Join(wide, ",")+`},
		"moved/N":{"_exists":true,"x":0},"deleted early/N":{"_exists":true},"deleted alone/N":{"_exists":true}}`)
	must(t, server.Rooms().Flush(t.Context(), "plan"))
	boards.rejectSavesOf("plan", errors.New("rejected"))
	write(t, server, "plan", `{"a/N":{"early":1,"f99":1},"moved/N":{"x":1},"deleted early/N":{"_exists":false},"early/N":{"_exists":true}}`)
	if server.Close(t.Context()) == nil {
		t.Fatal("the last edit was saved")
	}

	boards.fault.Store(nil)
	server = open(t, weft.Config{Storage: boards, Logger: logTo(lines)})
	write(t, server, "plan", `{"a/N":{"alone":2,"both":2},"deleted alone/N":{"_exists":false},"alone/N":{"_exists":true}}`)
	must(t, server.Close(t.Context()))

	boards.set(func(context.Context, bool, string) error { return os.ErrDeadlineExceeded })
	server = open(t, shared)
	write(t, server, "plan", `{"a/N":{"late":3,"both":3}}`) // while the table is down
	boards.fault.Store(nil)
	var got string
	poll.Until(t, "the row to be taken in", func() bool {
		doc, err := server.Rooms().Document(t.Context(), "plan")
		must(t, err)
		got = string(room.Difference(new(weft.Snapshot), doc))
		return strings.Contains(got, `"alone/N"`)
	})
	for _, want := range []string{`"early":1`, `"f99":1`, `"x":1`, `"early/N"`, `"alone":2`, `"late":3`, `"both":3`} {
		if !strings.Contains(got, want) {
			t.Errorf("the document lacks %s", want)
		}
	}
	if strings.Contains(got, "deleted") {
		t.Errorf("a deletion is undone: %s", got)
	}
	must(t, server.Close(t.Context()))
	if row := boards.row("plan"); !strings.Contains(row, `"alone":2`) || !strings.Contains(row, `"late":3`) || strings.Contains(lines.String(), "outside Weft") {
		t.Errorf("the row is %s, and the log has:\n%s", row, lines)
	}
}

func TestClusterComparesRowsThatNobodyEdits(t *testing.T) {
	t.Parallel()
	boards, lines := new(table), new(program.Log)
	shared := weft.Config{Storage: boards, Redis: startRedis(t), Logger: logTo(lines)}
	server := open(t, shared)
	write(t, server, "ahead", note("n", "first"))
	write(t, server, "edited", note("n", "old.example"))
	must(t, server.Close(t.Context()))
	server = open(t, weft.Config{Storage: boards, Logger: logTo(lines)})
	write(t, server, "ahead", note("n", "alone"))
	must(t, server.Close(t.Context()))
	boards.rows.Store("edited", []byte(strings.Replace(boards.row("edited"), "old.example", "new.example", 1)))

	server = open(t, shared)
	poll.Until(t, "the row to be taken in, and the edit to be named", func() bool { // without any request
		log := lines.String()
		return regexp.MustCompile(`outside Weft.*room=edited`).MatchString(log) && regexp.MustCompile(`taken in.*room=ahead`).MatchString(log)
	})
	doc, err := server.Rooms().Document(t.Context(), "ahead")
	if must(t, err); !strings.Contains(string(room.Difference(new(weft.Snapshot), doc)), "alone") {
		t.Error("the document lacks the single node's edit")
	}
}

func TestClusterClosesWhileRowsAreAhead(t *testing.T) {
	t.Parallel()
	boards := new(faultyTable)
	shared := weft.Config{Storage: boards, Redis: startRedis(t), Logger: logTo(new(program.Log))}
	for _, c := range []weft.Config{shared, {Storage: boards, Logger: shared.Logger}} {
		server := open(t, c)
		write(t, server, "ahead", note("n", "redis "+c.Redis))
		must(t, server.Close(t.Context()))
	}
	row := boards.row("ahead")
	var server atomic.Pointer[weft.Server]
	boards.set(func(ctx context.Context, _ bool, _ string) error { // the table answers once the node takes no requests
		if s := server.Load(); s != nil {
			if _, err := s.Rooms().Bans(ctx, "ahead"); errors.Is(err, room.ErrClosed) {
				return nil
			}
		}
		return os.ErrDeadlineExceeded
	})
	server.Store(open(t, shared))
	if err := server.Load().Close(t.Context()); err != nil || boards.row("ahead") != row {
		t.Errorf("Close returns %v, and the row is %s", err, boards.row("ahead"))
	}
}

func TestRoomsLeftInTheDataFolderGetAWarning(t *testing.T) {
	t.Chdir(t.TempDir())
	var lines program.Log
	for _, storage := range []weft.Storage{new(table), nil, nil} {
		server := open(t, weft.Config{Storage: storage, Logger: logTo(&lines)})
		write(t, server, "plan", note("n", "first"))
		must(t, server.Close(t.Context()))
	}
	if strings.Contains(lines.String(), "WARN") {
		t.Errorf("a needless warning:\n%s", &lines)
	}
	open(t, weft.Config{Storage: new(table), Logger: logTo(&lines)})
	if !strings.Contains(lines.String(), "folder=./data count=1") {
		t.Errorf("the log has:\n%s", &lines)
	}
}

func TestFailedLoadsShowInReadyz(t *testing.T) {
	boards := new(faultyTable)
	boards.set(func(context.Context, bool, string) error { return errors.New("no such table") })
	server := wefttest.Start(t, weft.Config{Storage: boards, Logger: logTo(new(program.Log))})
	_, _ = server.TryJoin("board", "token")
	if status, ready := call(server.Admin(), http.MethodGet, "/readyz?verbose", ""); status != http.StatusOK || !strings.Contains(ready, "no such table") {
		t.Error(status, ready)
	}
}

func TestMessagesNameNoFlags(t *testing.T) {
	singleAndCluster(t, func(t *testing.T, start func(weft.Config) (a, b *wefttest.Server)) {
		server, _ := start(weft.Config{Storage: new(table)})
		server.Join("board", "token").Edit(note("n", "--join"))
		_, answers := call(server, http.MethodGet, "/?roomId=board&clientId=c&file=photo", "")
		for _, path := range []string{"/v1/rooms/board/files", "/v1/rooms/board/versions", "/v1/rooms/board/check"} {
			_, answer := call(server.Admin(), http.MethodGet, path, "")
			answers += answer
		}
		if strings.Contains(answers, "--") || !strings.Contains(answers, "Config.Files") || !strings.Contains(answers, "Config.Storage") {
			t.Error(answers)
		}
		if _, document := call(server.Admin(), http.MethodGet, "/v1/rooms/board/document", ""); !strings.Contains(document, "--join") {
			t.Errorf("a user's text is rewritten: %s", document)
		}
	})
}

// sqlTable is a storage for any way to run a query.
type sqlTable struct {
	scan func(ctx context.Context, into any, query string, args ...any) error
}

func (b sqlTable) Load(ctx context.Context, id string) (doc *weft.Snapshot, err error) {
	err = b.scan(ctx, &doc, `select (select doc from boards where id = $1)`, id)
	return doc, err
}

func (b sqlTable) Save(ctx context.Context, id string, doc *weft.Snapshot) error {
	return b.scan(ctx, new(int), `insert into boards values ($1, $2) on conflict (id) do update set doc = excluded.doc returning 1`, id, doc)
}

func TestSnapshotIsAValueAndAScanTarget(t *testing.T) {
	if testing.Short() {
		t.Skip("it needs Postgres")
	}
	t.Parallel()
	db := storeserver.Postgres(t)
	must(t, db.Exec(t.Context(), `create table boards (id text primary key, doc json not null default '{}'); insert into boards values ('default')`))
	var last int
	newID := func(*testing.T) string {
		last++
		return fmt.Sprint("board-", last)
	}
	for _, mode := range []string{"cache_statement", "cache_describe", "describe_exec", "exec", "simple_protocol"} {
		pool, err := pgxpool.New(t.Context(), db.URL("postgres")+"&default_query_exec_mode="+mode)
		must(t, err)
		defer pool.Close()
		std := stdlib.OpenDBFromPool(pool)
		defer std.Close()
		for name, boards := range map[string]sqlTable{
			"pgx": {func(ctx context.Context, into any, query string, args ...any) error {
				return pool.QueryRow(ctx, query, args...).Scan(into)
			}},
			"sql": {func(ctx context.Context, into any, query string, args ...any) error {
				return std.QueryRowContext(ctx, query, args...).Scan(into)
			}},
		} {
			t.Run(mode+"/"+name, func(t *testing.T) {
				storetest.RunWithIDs(t, func(*testing.T) room.Storage { return boards }, newID)
				if doc, err := boards.Load(t.Context(), "default"); err != nil || doc.Len() != 0 {
					t.Errorf("a column's default gives %v", err)
				}
			})
		}
	}
}

func TestRevocationsOutlastARestartWithAnAppStorage(t *testing.T) {
	config := weft.Config{Storage: new(table), DataDir: t.TempDir(), Authorize: func(_ context.Context, r weft.Request) (weft.Grant, error) {
		return weft.Grant{Permission: weft.ReadWrite, Subject: r.Token}, nil
	}}
	first := wefttest.Start(t, config)
	request := httptest.NewRequestWithContext(t.Context(), http.MethodPost, "http://127.0.0.1/v1/revocations", strings.NewReader(`{"subject":"bob","ttl":"24h"}`))
	request.RemoteAddr = "127.0.0.1:1"
	request.Header.Set("Content-Type", "application/json")
	first.Admin().ServeHTTP(httptest.NewRecorder(), request)
	must(t, first.Close(t.Context()))
	second := wefttest.Start(t, config)
	second.Join("board", "ada")
	if _, err := second.TryJoin("board", "bob"); err == nil {
		t.Error("the revoked user has joined")
	}
}

func TestPostgresArchiveKeepsTheLog(t *testing.T) {
	db := storeserver.Postgres(t)
	location, err := postgres.Parse(db.URL("postgres"))
	must(t, err)
	backend, err := postgres.Create(t.Context(), location)
	must(t, err)
	t.Cleanup(backend.Close)
	_, err = archive.Init(t.Context(), archive.Config{Backend: backend})
	must(t, err)
	if db.Exec(t.Context(), "SELECT FROM weft_wal") == nil {
		t.Error("the archive was created with a log")
	}
	kept, err := archive.Open(t.Context(), archive.Config{Backend: backend})
	must(t, err)
	server := open(t, weft.Config{Storage: kept})
	must(t, db.Exec(t.Context(), "SELECT FROM weft_wal"))
	must(t, server.Close(t.Context()))
}
