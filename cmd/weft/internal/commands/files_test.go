package commands

import (
	"io"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/weftsync/weft/authz/jwtauth"
	"github.com/weftsync/weft/cmd/weft/internal/cli"
	"github.com/weftsync/weft/cmd/weft/internal/clitest"
)

const photoMark = "only the photo has this"

var photo = "\xff\xd8\xff" + strings.Repeat(photoMark, 30_000)

// answers sends a request, whose headers alternate names and values, and checks its status.
func answers(t *testing.T, status int, method, url, body string, headers ...string) (string, http.Header) {
	t.Helper()
	r, err := http.NewRequestWithContext(t.Context(), method, url, strings.NewReader(body))
	must(t, err)
	for i := 0; i < len(headers); i += 2 {
		r.Header.Set(headers[i], headers[i+1])
	}
	response, err := http.DefaultClient.Do(r)
	must(t, err)
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	if err != nil || response.StatusCode != status {
		t.Fatalf("%s %s: %d %.200q, %v; want %d", method, url, response.StatusCode, text, err, status)
	}
	return string(text), response.Header
}

// on runs a command that must succeed against a server.
func on(t *testing.T, s *clitest.Server, args ...string) string {
	t.Helper()
	return exits(t, cli.ExitOK, append(args, "--api-url", "http://"+s.Admin)...)
}

func addPhoto(t *testing.T, s *clitest.Server, id string) {
	t.Helper()
	answers(t, 201, "PUT", "http://"+s.Admin+"/v1/rooms/"+id, `{"timestamp":1,"state":{"e/asset":{"_exists":true,"identifier":"photo-1"}}}`)
	contains(t, on(t, s, "files", "put", id, "photo-1", clitest.WriteFile(t, photo)), "image/jpeg")
}

func hasPhoto(t *testing.T, s *clitest.Server, rooms ...string) {
	t.Helper()
	for _, id := range rooms {
		path := filepath.Join(t.TempDir(), "photo")
		on(t, s, "files", "get", id, "photo-1", path)
		if got, _ := os.ReadFile(path); string(got) != photo {
			t.Fatalf("the photo of %s is %.100q", id, got)
		}
	}
}

func photoIsIn(t *testing.T, dir string, want bool) {
	t.Helper()
	found := false
	must(t, filepath.WalkDir(dir, func(path string, _ fs.DirEntry, _ error) error {
		content, _ := os.ReadFile(path)
		found = found || strings.Contains(string(content), photoMark)
		return nil
	}))
	if found != want {
		t.Errorf("%s has bytes of the photo: %v, want %v", dir, found, want)
	}
}

func TestFilesAreBackedUpAndErased(t *testing.T) {
	for flag, empty := range map[string]func(*testing.T) string{
		"--data-dir":    (*testing.T).TempDir,
		"--archive-url": func(t *testing.T) string { dir, _ := newArchive(t); return dir },
	} {
		t.Run(flag, func(t *testing.T) {
			live, backup := empty(t), t.TempDir()
			s := weft.Launch(t, nil, "--dev", flag, live).Ready(t)
			addPhoto(t, s, "board")
			answers(t, 201, "POST", "http://"+s.Admin+"/v1/rooms/board/copy", `{"to":"copy"}`)
			on(t, s, "delete", "board", "--erase")
			addPhoto(t, s, "board")
			on(t, s, "files", "put", "unedited", "photo-1", clitest.WriteFile(t, photo))
			all := []string{"board", "copy", "unedited"}
			contains(t, on(t, s, "export", "--dir", backup), "files: 3 copied")

			// The backup goes into an empty storage and out again without a server, and then into a server.
			second, again := empty(t), t.TempDir()
			contains(t, exits(t, 0, "import", backup, flag, second, "--dry-run"), "files: 3 copied")
			photoIsIn(t, second, false)
			exits(t, 0, "import", backup, flag, second, "--verify")
			exits(t, 0, "export", "--dir", again, flag, second)
			restored := weft.Launch(t, nil, "--dev", flag, empty(t)).Ready(t)
			on(t, restored, "import", again, "--verify")
			on(t, restored, "restore", "renamed", "--file", filepath.Join(backup, "board.json"))
			hasPhoto(t, restored, append(all, "renamed")...)
			hasPhoto(t, weft.Launch(t, nil, "--dev", "--data-dir", again).Ready(t), all...)

			photoIsIn(t, live, true)
			for _, id := range all {
				on(t, s, "delete", id, "--erase")
			}
			photoIsIn(t, live, false)
			on(t, s, "export", "--dir", backup)
			photoIsIn(t, backup, false)
		})
	}
}

func TestFilesMoveToAnArchiveAndComeBackWithARestore(t *testing.T) {
	dir := t.TempDir()
	s := weft.Launch(t, nil, "--dev", "--data-dir", dir).Ready(t)
	addPhoto(t, s, "board")
	on(t, s, "files", "put", "board", "unused", clitest.WriteFile(t, "x"))
	stops(t, s)
	s = weft.Launch(t, nil, "--dev", "--data-dir", dir, "--archive-url", t.TempDir()).Ready(t)
	on(t, s, "versions", "board", "--save", "before")
	on(t, s, "delete", "board")
	contains(t, on(t, s, "files", "prune"), "0 removed", "2 kept")
	contains(t, on(t, s, "files", "prune", "--older-than", "0", "--dry-run"), "room board: unused", "1 would be removed")
	contains(t, on(t, s, "files", "prune", "--older-than", "0"), "1 removed", "1 kept")
	contains(t, on(t, s, "export", "board", "--version", "before", "--dir", t.TempDir()), "files: 1 copied")
	answers(t, 201, "POST", "http://"+s.Admin+"/v1/rooms/board/copy", `{"to":"copy","version":"before"}`)
	on(t, s, "restore", "board", "--version", "before")
	hasPhoto(t, s, "board", "copy")
	contains(t, on(t, s, "files", "list", "copy"), "photo-1", "image/jpeg")
	on(t, s, "files", "delete", "copy", "photo-1")
	answers(t, 409, "POST", "http://"+s.Admin+"/v1/rooms/board/copy", `{"to":"copy"}`)
	answers(t, 404, "GET", "http://"+s.Admin+"/v1/rooms/copy/files/photo-1", "")
}

func TestResumingAnImportBringsItsFiles(t *testing.T) {
	backup := t.TempDir()
	s := weft.Launch(t, nil, "--dev", "--data-dir", t.TempDir()).Ready(t)
	addPhoto(t, s, "board")
	on(t, s, "export", "--dir", backup)
	dir := t.TempDir()
	s = weft.Launch(t, clitest.WithSecret, "--data-dir", dir, "--files=false").Ready(t)
	contains(t, fails(t, "import", backup, "--api-url", "http://"+s.Admin), "--files")
	stops(t, s)
	s = weft.Launch(t, clitest.WithSecret, "--data-dir", dir).Ready(t)
	contains(t, fails(t, "import", backup, "--api-url", "http://"+s.Admin), "--resume")
	on(t, s, "import", backup, "--resume")
	hasPhoto(t, s, "board")
}

func TestFilesAreNotPrinted(t *testing.T) {
	s := weft.Launch(t, nil, "--dev", "--data-dir", t.TempDir()).Ready(t)
	contains(t, exits(t, 2, "files", "get", "r", "a", "-", "--api-url", "http://"+s.Admin), "name a file")
}

func TestDamageLateInAFileIsLoggedAndCounted(t *testing.T) {
	dir := t.TempDir()
	s := weft.Launch(t, nil, "--dev", "--data-dir", dir).Ready(t)
	addPhoto(t, s, "board")
	second, _ := filepath.Glob(filepath.Join(dir, ".weft.files/files/*/0/pieces/*-1"))
	must(t, os.Truncate(second[0], 1))
	contains(t, fails(t, "files", "get", "board", "photo-1", filepath.Join(t.TempDir(), "photo"), "--api-url", "http://"+s.Admin), "the server's log")
	shows(t, s, "/metrics", `weft_file_transfers_total{direction="download",result="file_damaged"} 1`)
	s.Await(t, "a download has failed")
}

func fileURL(s *clitest.Server, id string) string {
	return "http://" + s.Listen + "/any/path?roomId=r&clientId=c&file=" + id
}

func TestFilesCanBeTurnedOff(t *testing.T) {
	dir := t.TempDir()
	s := weft.Launch(t, nil, "--dev", "--data-dir", dir).Ready(t)
	addPhoto(t, s, "r")
	stops(t, s)
	s = weft.Launch(t, clitest.WithSecret, "--data-dir", dir, "--files=false").Ready(t)
	_, h := answers(t, 404, "GET", fileURL(s, "photo-1"), "", "Authorization", "Bearer "+clitest.Mint(t, "r"))
	contains(t, h.Get("Weft-Reason"), "files_off")
	answers(t, 501, "PUT", "http://"+s.Admin+"/v1/rooms/r/files/a", "x")
	contains(t, fails(t, "export", "--dir", t.TempDir(), "--api-url", "http://"+s.Admin), "files are left out", "--files")
	on(t, s, "delete", "r", "--erase")
	photoIsIn(t, dir, false)
	contains(t, exits(t, 2, "config", "check", "--dev", "--files", "--redis-url", "redis://127.0.0.1:1"), "needs archive-url")
}

func TestFilesOnTheClientPort(t *testing.T) {
	const app = "https://app.example.com"
	s := weft.Start(t, clitest.WithSecret, "--files", "--allowed-origins", app, "--max-file-bytes", "1MiB")
	page := func(status int, reason, method, id, token, body string) (string, http.Header) {
		t.Helper()
		text, h := answers(t, status, method, fileURL(s, id), body, "Origin", app, "Authorization", "Bearer "+token, "Content-Type", "text/html")
		if h.Get("Weft-Reason") != reason || h.Get("Access-Control-Allow-Origin") != app {
			t.Errorf("%s %s: %v, want the reason %q for the app", method, id, h, reason)
		}
		return text, h
	}
	writer := clitest.Mint(t, "r")
	reader, err := jwtauth.Mint([]byte(clitest.Secret), jwtauth.MintConfig{Room: "r", Client: "eve", TTL: time.Hour})
	must(t, err)

	page(204, "", "OPTIONS", "a", "", "")
	page(204, "", "GET", "a&size=1000", writer, "")
	page(404, "no_file", "GET", "a", writer, "")
	page(201, "", "PUT", "a", writer, photo)
	page(200, "", "PUT", "a", writer, photo)
	page(200, "", "HEAD", "a", reader, "")
	if got, h := page(200, "", "GET", "a", reader, ""); got != photo || h.Get("Content-Type") != "image/jpeg" {
		t.Errorf("got %d bytes with %v", len(got), h)
	}
	for id, c := range map[string]struct{ content, kind string }{
		"a.svg":  {`<svg xmlns="http://www.w3.org/2000/svg"><script>alert(1)</script></svg>`, "image/svg+xml"},
		"a.html": {`<!DOCTYPE html><script>alert(1)</script>`, "application/octet-stream"},
	} {
		page(201, "", "PUT", id, writer, c.content)
		_, forPages := page(200, "", "GET", id, reader, "")
		_, forBackends := answers(t, 200, "GET", "http://"+s.Admin+"/v1/rooms/r/files/"+id, "")
		for _, h := range []http.Header{forPages, forBackends} {
			var text strings.Builder
			must(t, h.Write(&text))
			contains(t, text.String(), "Content-Type: "+c.kind, "Policy: sandbox; default-src 'none'", "nosniff", "Disposition: attachment")
		}
	}

	page(409, "file_differs", "PUT", "a", writer, "other")
	page(413, "file_too_large", "PUT", "b", writer, photo+photo)
	page(413, "file_too_large", "GET", "b&size=2000000", writer, "")
	page(403, "read_only", "PUT", "b", reader, photo)
	page(400, "bad_request", "PUT", "a/b", writer, "x")
	page(405, "bad_request", "DELETE", "a", writer, "")
	page(401, "bad_token", "GET", "a&token="+writer, "", "")
	page(403, "wrong_room", "GET", "a", clitest.Mint(t, "other"), "")
	answers(t, 403, "GET", fileURL(s, "a"), "", "Origin", "https://other.example.com", "Authorization", "Bearer "+writer)
	on(t, s, "ban", "r", "eve", "--for", "1h")
	page(403, "banned", "GET", "a", reader, "")
	answers(t, 201, "POST", "http://"+s.Admin+"/v1/revocations", `{"subject":"eve","ttl":"1h"}`)
	page(403, "refused", "GET", "a", reader, "")
	on(t, s, "delete", "r", "--erase")
	page(410, "room_deleted", "GET", "a", writer, "")
	shows(t, s, "/metrics", `weft_file_transfers_total{direction="upload",result="file_too_large"} 2`)
}

func TestAnyNodeServesAnyFile(t *testing.T) {
	dir, url := newArchive(t)
	shared := []string{"--dev", "--redis-url", clitest.StartRedis(t), "--archive-url", url, "--peer-listen", "127.0.0.1:0"}
	gossip := clitest.FreeAddr(t)
	a := weft.Launch(t, nil, append(shared, "--node-name", "a", "--gossip-listen", gossip)...).Ready(t)
	b := weft.Launch(t, nil, append(shared, "--node-name", "b", "--gossip-listen", "127.0.0.1:0", "--join", gossip)...).Ready(t)
	answers(t, 201, "PUT", fileURL(a, "photo-1"), photo, "Authorization", "Bearer any")
	addPhoto(t, a, "board")
	hasPhoto(t, b, "r", "board")
	contains(t, on(t, b, "files", "prune", "--older-than", "0", "--dry-run"), "room r: photo-1", "1 kept")
	on(t, b, "delete", "r", "--erase")
	on(t, b, "delete", "board", "--erase")
	answers(t, 410, "PUT", fileURL(a, "photo-1"), photo, "Authorization", "Bearer any")
	photoIsIn(t, dir, false)
	addPhoto(t, b, "board")
	hasPhoto(t, a, "board")
}
