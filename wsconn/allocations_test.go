//go:build !race

package wsconn_test

import (
	"bytes"
	"compress/flate"
	"fmt"
	"io"
	"runtime"
	"runtime/debug"
	"strings"
	"testing"

	"github.com/gobwas/ws"

	"github.com/weftsync/weft/room"
	"github.com/weftsync/weft/store"
	"github.com/weftsync/weft/wsconn"
)

// The race detector empties pools at random, so these tests cannot run with it.

// allocationsOf returns the objects and bytes that the process allocates for a call of work, at the least.
func allocationsOf(calls int, work func()) (objects, size uint64) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1)) // each processor has its own pools
	defer debug.SetGCPercent(debug.SetGCPercent(-1))
	objects, size = 1<<63, 1<<63
	for range 5 {
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		for range calls {
			work()
		}
		runtime.ReadMemStats(&after)
		objects, size = min(objects, after.Mallocs-before.Mallocs), min(size, after.TotalAlloc-before.TotalAlloc)
	}
	return objects / uint64(calls), size / uint64(calls)
}

// boardServer serves the room r from a data folder with a log, and returns the length of its board.
func boardServer(t *testing.T) (*wsconn.Server, int) {
	t.Helper()
	storage, err := store.NewFile(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = storage.Close() })
	manager := newManager(t, room.Config{Storage: storage, WAL: room.WALInStorage})
	var entries []string
	for n := range 4000 {
		entries = append(entries, fmt.Sprintf(`"shape%d/block":{"_exists":true,"x":%d,"text":%q}`, n, n, strings.Repeat("A note. ", 25)))
	}
	board := "[{" + strings.Join(entries, ",") + "}]"
	if _, err := manager.Create(t.Context(), "r", nil); err != nil {
		t.Fatal(err)
	}
	if _, err := manager.Write(t.Context(), "r", room.Write{Patches: []byte(board)}); err != nil {
		t.Fatal(err)
	}
	return newServer(t, wsconn.Config{Rooms: manager, Compression: true}), len(board)
}

// readUntil reads messages into a buffer until one has a prefix. It returns the longest, which it leaves compressed.
func (c *client) readUntil(prefix string, buffer []byte) (longest []byte) {
	c.t.Helper()
	for {
		h, err := ws.ReadHeader(c)
		if err != nil {
			c.t.Fatal(err)
		}
		payload := buffer[len(longest):][:h.Length]
		if _, err := io.ReadFull(c, payload); err != nil {
			c.t.Fatal(err)
		}
		if bytes.HasPrefix(payload, []byte(prefix)) {
			return longest
		}
		if len(payload) > len(longest) {
			longest = buffer[:copy(buffer, payload)]
		}
	}
}

func TestJoinAllocatesAFractionOfItsBoard(t *testing.T) {
	server, boardBytes := boardServer(t)
	buffer := make([]byte, boardBytes)
	var diff []byte
	_, size := allocationsOf(2, func() {
		c, _ := offer(t, server, browserOffer)
		defer c.Close()
		c.send(`{"type":"reconnect","protocolVersion":2,"lastTimestamp":0}`)
		diff = c.readUntil(`{"type":"synced"`, buffer)
	})
	if size > uint64(boardBytes/4) {
		t.Errorf("a join allocates %d bytes for a board of %d", size, boardBytes)
	}
	text, err := io.ReadAll(flate.NewReader(bytes.NewReader(append(diff, "\x00\x00\xff\xff\x03\x00"...))))
	if err != nil || bytes.Count(text, []byte("/block")) != 4000 {
		t.Errorf("the page has got %s, %v", brief(string(text)), err)
	}
}

func TestEditAllocatesLittle(t *testing.T) {
	server, boardBytes := boardServer(t)
	buffer := make([]byte, boardBytes)
	c, _ := offer(t, server, browserOffer)
	c.send(`{"type":"reconnect","protocolVersion":2,"lastTimestamp":0}`)
	c.readUntil(`{"type":"synced"`, buffer)
	var edits [2][]byte
	for n := range edits {
		edits[n] = frame(ws.OpText, true, fmt.Sprintf(`{"type":"patch","messageId":"m","documentPatches":[{"shape7/block":{"x":%d.5}}]}`, n))
	}
	objects, size := allocationsOf(200, func() {
		edits[0], edits[1] = edits[1], edits[0]
		c.raw(edits[0])
		c.readUntil(`{"type":"ack"`, buffer)
	})
	// These include the test's client, and the goroutine that writes to a pipe.
	if t.Logf("%d objects, %d bytes", objects, size); objects > 12 || size > 640 {
		t.Errorf("an edit allocates %d objects with %d bytes", objects, size)
	}
}
