//go:build platform && linux

package platform

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/weftsync/weft/integration/local"
	"github.com/weftsync/weft/internal/testutil/poll"
	"github.com/weftsync/weft/internal/testutil/program"
	"github.com/weftsync/weft/internal/wire/canvas"
)

// smallDisk is a node on a file system of 16 MiB, with default settings.
type smallDisk struct {
	*local.Node
	t      *testing.T
	weft   string
	filler string
}

func startOnSmallDisk(t *testing.T, weft string, inArchive bool) *smallDisk {
	mount := t.TempDir()
	must(t, syscall.Mount("none", mount, "tmpfs", 0, "size=16m"))
	t.Cleanup(func() { _ = syscall.Unmount(mount, syscall.MNT_DETACH) })
	args := []string{"--dev"}
	if inArchive {
		args = append(args, "--archive-url", filepath.Join(mount, "archive"))
	}
	node, err := local.NewSingle(weft, filepath.Join(mount, "data"), args...)
	must(t, err)
	t.Cleanup(node.Stop)
	must(t, node.Start(t.Context()))
	return &smallDisk{Node: node, t: t, weft: weft, filler: filepath.Join(mount, "filler")}
}

// fill takes all free space.
func (d *smallDisk) fill() {
	if err := os.WriteFile(d.filler, make([]byte, 16<<20), 0o600); !errors.Is(err, syscall.ENOSPC) {
		d.t.Fatalf("the disk is not full: %v", err)
	}
}

// run runs a command against the node's API, with a text in the file input.json.
func (d *smallDisk) run(command, input string) {
	d.t.Helper()
	cmd := exec.CommandContext(d.t.Context(), d.weft, append(strings.Fields(command), "--api-url", "http://"+d.Admin)...)
	cmd.Dir, cmd.Env = d.t.TempDir(), program.Environment()
	must(d.t, os.WriteFile(filepath.Join(cmd.Dir, "input.json"), []byte(input), 0o600))
	if out, err := cmd.CombinedOutput(); err != nil {
		d.t.Fatalf("weft %s: %v: %s\n%s", command, err, out, d.Log.Tail(3000))
	}
}

func (d *smallDisk) get(path string) string {
	d.t.Helper()
	status, body, err := program.Get(d.t.Context(), "http://"+d.Admin+path)
	if err != nil || status != http.StatusOK && !strings.HasPrefix(path, "/readyz") {
		d.t.Fatalf("%s: %d, %v: %s", path, status, err, body)
	}
	return body
}

func (d *smallDisk) awaitFull() {
	d.t.Helper()
	poll.Until(d.t, "/readyz to report the disk", func() bool { return strings.Contains(d.get("/readyz?verbose"), "the disk is full, so edits wait") })
}

// draw adds notes to the room "board", each after the last one's ack, until its socket closes or the test ends.
func (d *smallDisk) draw() *author {
	ctx, stop := context.WithCancel(d.t.Context())
	conn, err := canvas.Dial(ctx, canvas.URL("ws://"+d.Addr, "board", "ada", "token"))
	must(d.t, err)
	must(d.t, conn.Send(ctx, canvas.Hello))
	a := &author{name: "ada"}
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		defer func() { _ = conn.CloseNow() }()
		for n := int64(0); conn.Edit(ctx, fmt.Sprint(n), fmt.Sprintf(`[{%s:{"_exists":true}}]`, a.key(n))) == nil; n++ {
			a.acked.Add(1)
		}
	}()
	d.t.Cleanup(func() {
		stop()
		<-ended
	})
	d.awaitAcks(a)
	return a
}

func (d *smallDisk) awaitAcks(a *author) {
	d.t.Helper()
	before := a.acked.Load()
	poll.Until(d.t, "edits to be acknowledged", func() bool { return a.acked.Load() > before+50 })
}

func (d *smallDisk) wantAcknowledged(a *author) {
	d.t.Helper()
	acked := a.acked.Load()
	document := d.get("/v1/rooms/board/document")
	for n := range acked {
		if !strings.Contains(document, a.key(n)) {
			d.t.Fatalf("%s was acknowledged, and is lost", a.key(n))
		}
	}
}

func TestFullDisk(t *testing.T) {
	weft, err := program.Weft(t.TempDir())
	must(t, err)
	large := strings.Repeat("x", 3<<20)
	largeRoom := fmt.Sprintf(`{"timestamp":1,"state":{"n/Note":{"_exists":true,"text":%q}}}`, large)
	for storage, inArchive := range map[string]bool{"data folder": false, "folder archive": true} {
		for name, end := range map[string]func(*local.Node){"stop": (*local.Node).Stop, "kill": (*local.Node).Kill} {
			t.Run(storage+"/a "+name+" loses nothing", func(t *testing.T) {
				d := startOnSmallDisk(t, weft, inArchive)
				ada := d.draw()
				d.fill()
				d.awaitFull()
				d.wantAcknowledged(ada) // the room can still be read
				end(d.Node)
				if log := d.Log.String(); strings.Contains(log, "deadline exceeded") {
					t.Errorf("the stop has waited for its timeout:\n%s", log)
				}
				must(t, os.Remove(d.filler))
				must(t, d.Start(t.Context()))
				d.wantAcknowledged(ada)
			})
		}
		t.Run(storage+"/edits resume after a file is deleted", func(t *testing.T) {
			d := startOnSmallDisk(t, weft, inArchive)
			d.run("files put album photo input.json", large)
			ada := d.draw()
			d.fill()
			d.awaitFull()
			d.run("files delete album photo", "")
			d.awaitAcks(ada)
		})
	}
	t.Run("edits resume after a room is deleted", func(t *testing.T) {
		d := startOnSmallDisk(t, weft, false)
		d.run("import input.json", largeRoom)
		d.Stop() // which empties the log
		must(t, d.Start(t.Context()))
		ada := d.draw()
		d.fill()
		d.awaitFull()
		d.run("delete input", "")
		d.awaitAcks(ada)
	})
	t.Run("a room is deleted after others have taken the freed space", func(t *testing.T) {
		d := startOnSmallDisk(t, weft, false)
		d.run("import input.json", largeRoom)
		ada := d.draw()
		d.fill()
		d.awaitFull()
		d.filler += "2"
		d.fill()
		d.run("delete input", "")
		d.awaitAcks(ada)
	})
	t.Run("uploads leave an archive space for edits", func(t *testing.T) {
		d := startOnSmallDisk(t, weft, true)
		for n := 0; ; n++ {
			url := fmt.Sprintf("http://%s/v1/rooms/album/files/photo-%d", d.Admin, n)
			request, err := http.NewRequestWithContext(t.Context(), http.MethodPut, url, strings.NewReader(large[:100<<10]))
			must(t, err)
			response, err := http.DefaultClient.Do(request)
			must(t, err)
			must(t, response.Body.Close())
			if response.StatusCode == http.StatusInsufficientStorage {
				break
			} else if response.StatusCode != http.StatusCreated {
				t.Fatalf("upload %d: %s", n, response.Status)
			}
		}
		d.draw()
	})
	t.Run("a closed socket's edit does not overwrite later ones", func(t *testing.T) {
		d := startOnSmallDisk(t, weft, false)
		d.draw()
		d.fill()
		d.awaitFull()
		const sockets = 30 // more than a client may have at once
		var conn *canvas.Conn
		for n := range sockets {
			if conn != nil {
				must(t, conn.CloseNow())
			}
			conn, err = canvas.Dial(t.Context(), canvas.URL("ws://"+d.Addr, "board", "bob", "token"))
			must(t, err)
			must(t, conn.Send(t.Context(), canvas.Hello))
			must(t, conn.Send(t.Context(), fmt.Sprintf(`{"type":"patch","messageId":"m","documentPatches":[{"n/Note":{"_exists":true,"try":"try-%d"}}]}`, n)))
			poll.Until(t, "earlier sockets to leave", func() bool { return strings.Count(d.get("/v1/rooms/board/sessions"), `"bob"`) == 1 })
		}
		defer func() { _ = conn.CloseNow() }()
		must(t, os.Remove(d.filler))
		must(t, conn.Edit(t.Context(), "last", `[{"last/Note":{"_exists":true}}]`))
		if document := d.get("/v1/rooms/board/document"); !strings.Contains(document, fmt.Sprintf(`"try-%d"`, sockets-1)) {
			t.Errorf("the room lacks the last try: %s", document[max(0, len(document)-500):])
		}
	})
	t.Run("an idle node deletes a room", func(t *testing.T) {
		d := startOnSmallDisk(t, weft, false)
		d.run("import input.json", largeRoom)
		d.fill()
		d.run("delete input", "")
		d.draw()
	})
}
