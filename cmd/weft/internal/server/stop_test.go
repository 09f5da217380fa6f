package server

import (
	"bufio"
	"fmt"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/gobwas/ws"

	"github.com/weftsync/weft/cmd/weft/internal/clitest"
	"github.com/weftsync/weft/internal/testutil/poll"
	"github.com/weftsync/weft/internal/testutil/storeserver"
	"github.com/weftsync/weft/internal/wire/canvas"
	"github.com/weftsync/weft/store/archive/location"
)

// tooLargeToBuffer is more than the kernel holds for a connection that is not read.
const tooLargeToBuffer = 9 << 20

// sendRaw sends the beginning of a request, and reads nothing.
func sendRaw(t *testing.T, address, text string) upload {
	t.Helper()
	conn, err := net.Dial("tcp", address)
	succeeds(t, err)
	t.Cleanup(func() { _ = conn.Close() })
	succeeds(t, conn.SetDeadline(time.Now().Add(2*poll.Timeout)))
	_, err = conn.Write([]byte(text))
	succeeds(t, err)
	return upload{conn, bufio.NewReader(conn)}
}

// stallEverything leaves a node with an upload, a download, a feed, an API body and a socket that make no progress. It
// returns the two that wait for an answer.
func stallEverything(t *testing.T, s *clitest.Server, room string) (photo, patch upload) {
	t.Helper()
	api := "http://" + s.Admin + "/v1/rooms/" + room
	ballast := strings.Repeat("x", tooLargeToBuffer)
	for _, c := range []struct{ method, path, body string }{
		{"PUT", "", ""},
		{"PUT", "/files/large", ballast},
		{"PATCH", "/document", `{"documentPatches":[{"large/Note":{"_exists":true,"text":"` + ballast + `"}}]}`},
	} {
		_, err := callOnce(t.Context(), http.DefaultClient, c.method, api+c.path, c.body)
		succeeds(t, err)
	}

	token := clitest.Mint(t, room)
	download := sendRaw(t, s.Listen, "GET /?roomId="+room+"&clientId=c&file=large HTTP/1.1\r\nHost: weft\r\nAuthorization: Bearer "+token+"\r\n\r\n")
	feed := sendRaw(t, s.Admin, "GET /v1/rooms/"+room+"/changes?since=0 HTTP/1.1\r\nHost: localhost\r\nAccept: text/event-stream\r\n\r\n")
	for _, begun := range []upload{download, feed} {
		if line, err := begun.answers.ReadString('\n'); !strings.Contains(line, "200 OK") {
			t.Fatalf("a response begins with %q, %v", line, err)
		}
	}

	patch = sendRaw(t, s.Admin, "PATCH /v1/rooms/"+room+"/document HTTP/1.1\r\nHost: localhost\r\nContent-Type: application/json\r\n"+
		"Content-Length: 1000\r\nExpect: 100-continue\r\n\r\n")
	patch.expect(t, http.StatusContinue)

	socket, _, err := canvas.DialRawWithRetry(t.Context(), ws.Dialer{}, canvas.URL("ws://"+s.Listen, room, "silent", token))
	succeeds(t, err)
	t.Cleanup(func() { _ = socket.Close() })
	return beginUpload(t, s, room, "photo"), patch
}

// editUntilClosed returns the keys of the edits that a page has had acknowledged. It calls onFirst after the first.
func editUntilClosed(t *testing.T, page *canvas.Conn, onFirst func()) (keys []string) {
	for {
		key := fmt.Sprint("note", len(keys), "/Note")
		if page.Edit(t.Context(), key, `[{"`+key+`":{"_exists":true}}]`) != nil {
			return keys
		}
		if keys = append(keys, key); len(keys) == 1 {
			onFirst()
		}
	}
}

func inArchive(t *testing.T, url string) []string {
	backend, _, closeBackend, err := location.Create(t.Context(), url)
	succeeds(t, err)
	defer closeBackend()
	initArchive(t, backend)
	return []string{"--archive-url", url, "--archive-interval", "10m"}
}

func TestStopWithStalledClientsSavesEveryEdit(t *testing.T) {
	if testing.Short() {
		t.Skip("waits for stalled clients")
	}
	storeserver.SetS3Env(t)
	folder := func(t *testing.T) []string { return inArchive(t, "file://"+t.TempDir()) }
	postgres := func(t *testing.T) []string { return inArchive(t, storeserver.Postgres(t).URL("postgres")) }
	for _, c := range []struct {
		name    string
		storage func(*testing.T) []string
		more    []string
		cluster int // nodes that stop together
	}{
		{name: "data folder", storage: func(t *testing.T) []string { return []string{"--data-dir", t.TempDir()} }},
		{name: "folder archive", storage: folder, more: []string{"--wal", "off"}},
		{name: "bucket", storage: func(t *testing.T) []string { return inArchive(t, storeserver.Versity(t).URL("stop")) }},
		{name: "Postgres", storage: postgres},
		{name: "Postgres with a log", storage: postgres, more: []string{"--wal", "postgres"}},
		{name: "last node", storage: folder, cluster: 1},
		{name: "all nodes", storage: folder, cluster: 2},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			storage := append(c.storage(t), append(c.more, "--files", "--drain-timeout", "10m")...)
			if storage[0] != "--data-dir" && c.cluster == 0 {
				storage = append(storage, "--data-dir", t.TempDir())
			}
			flags := func(string) []string { return storage }
			if c.cluster > 0 {
				flags = clusterFlags(t, storage...)
			}
			var nodes []*clitest.Server
			for n := range max(1, c.cluster) {
				nodes = append(nodes, weft.Launch(t, clitest.WithSecret, flags(fmt.Sprint("node", n))...).Ready(t))
			}
			photo, patch := stallEverything(t, nodes[0], "stalled")
			keys := editUntilClosed(t, nodes[0].Join(t, board), nodes[0].Stop)
			for _, s := range nodes[1:] { // the peers leave midway
				s.Stop()
			}
			photo.expect(t, http.StatusServiceUnavailable)
			patch.expect(t, http.StatusServiceUnavailable)
			for _, s := range nodes {
				if status := s.Wait(t); status != 0 {
					t.Fatalf("status %d:\n%s", status, s.Log)
				}
			}

			if c.cluster > 0 { // with an empty Redis, the edits must be in the archive
				flags = clusterFlags(t, storage...)
			}
			next := weft.Launch(t, clitest.WithSecret, flags("next")...).Ready(t)
			_, document, _ := clitest.Get(t, next.Admin, "/v1/rooms/"+board+"/document")
			if saved := strings.Count(document, `/Note":{"_exists":true`); len(keys) == 0 || saved < len(keys) {
				t.Errorf("%d of %d acknowledged edits were saved", saved, len(keys))
			}
		})
	}
}
