package main

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/weftsync/weft/internal/canvas"
	"github.com/weftsync/weft/room"
	"github.com/weftsync/weft/room/roomhttp"
)

// asks runs a command against a server, and returns what it prints.
func asks(t *testing.T, url string, code int, args ...string) string {
	t.Helper()
	got, out, stderr := weft(t, map[string]string{"WEFT_API_URL": url}, args...)
	if got != code || (code == exitOK) != (stderr == "") || strings.Contains(out, "\x1b") {
		t.Errorf("%q: status %d, want %d: %s%s", args, got, code, out, stderr)
	}
	return out + stderr
}

func contains(t *testing.T, text string, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if !strings.Contains(text, part) {
			t.Errorf("missing %q in\n%s", part, text)
		}
	}
}

func TestRoomCommands(t *testing.T) {
	rooms, url := serveRooms(t)
	for n := range 1001 {
		if _, err := rooms.Create(t.Context(), fmt.Sprintf("many/%04d", n), nil); err != nil {
			t.Fatal(err)
		}
	}
	s, _ := room.ParseSnapshot([]byte(`{"timestamp":7,"state":{"a/B":{"_exists":true,"x":1}}}`))
	if _, err := rooms.Create(t.Context(), "one \x1b[31m", s); err != nil {
		t.Fatal(err)
	}
	out := asks(t, url, 0, "rooms")
	contains(t, out, "ROOM ", "many/1000", `"one \x1b[31m"`)
	if n := strings.Count(out, "\n"); n != 1+1002 {
		t.Errorf("%d lines", n)
	}
	contains(t, asks(t, url, 0, "rooms", "--prefix", "many/", "--limit", "2", "--after", "many/0100"), "many/0101", "many/0102", "More results: --after many/0102")

	// The JSON output matches the API response.
	for path, args := range map[string][]string{
		"/rooms?limit=2":              {"rooms", "--limit", "2"},
		"/rooms?prefix=one":           {"rooms", "--prefix", "one"},
		"/rooms/many%2F0000":          {"room", "many/0000"},
		"/rooms/many%2F0000/sessions": {"sessions", "many/0000"},
		"/nodes":                      {"nodes"},
		"/config":                     {"config"},
	} {
		_, want, _ := get(t, strings.TrimPrefix(url, "http://"), "/v1"+path)
		var a, b any
		if err := json.Unmarshal([]byte(want), &a); err != nil {
			t.Fatal(path, err)
		}
		got := asks(t, url, 0, append(args, "--json")...)
		if err := json.Unmarshal([]byte(got), &b); err != nil || fmt.Sprint(a) != fmt.Sprint(b) {
			t.Errorf("%q: got %s, want %s", args, got, want)
		}
	}
	contains(t, asks(t, url, 0, "room", "one \x1b[31m"), "timestamp  7\n", "keys       1\n", "owner      n1\n")
	contains(t, asks(t, url, 1, "room", "none"), "weft: there is no such room\n")
	contains(t, asks(t, url, 2, "room"), "weft room ROOM")
	contains(t, asks(t, url, 2, "room", ""), "ROOM is empty")
	contains(t, asks(t, url, 2, "rooms", "extra"), "weft rooms")
}

func TestPatch(t *testing.T) {
	rooms, url := serveRooms(t)
	if _, err := rooms.Create(t.Context(), "r", nil); err != nil {
		t.Fatal(err)
	}
	patch := func(code int, text string, args ...string) string {
		t.Helper()
		return asks(t, url, code, append([]string{"patch", "r", "--file", writeFile(t, text)}, args...)...)
	}
	contains(t, patch(0, `{"documentPatches":[{"a/B":{"_exists":true,"x":1}}]}`), "room r is at timestamp 1\n")
	contains(t, patch(0, ` [{"a/B":{"y":2}}]`, "--json"), `{"timestamp":2}`)
	contains(t, patch(0, `[{"op":"test","path":"/a~1B/x","value":1},{"op":"replace","path":"/a~1B/x","value":3}]`), "timestamp 3")
	patch(1, `[{"op":"test","path":"/a~1B/x","value":1}]`)
	contains(t, patch(1, `[{"a/B":7}]`), "documentPatches[0]")
	contains(t, patch(1, `[{"a/B":7}]`, "--json"), `"status":400`, `"detail":`)
	if s, err := rooms.Document(t.Context(), "r"); err != nil || !strings.Contains(text(t, s), `"a/B":{"_exists":true,"x":3,"y":2}`) {
		t.Errorf("%s, %v", text(t, s), err)
	}

	stdin := os.Stdin
	defer func() { os.Stdin = stdin }()
	var err error
	if os.Stdin, err = os.Open(writeFile(t, `[{"a/B":{"x":4}}]`)); err != nil {
		t.Fatal(err)
	}
	defer os.Stdin.Close()
	contains(t, asks(t, url, 0, "patch", "r", "--file", "-"), "timestamp 4")
	contains(t, asks(t, url, 2, "patch", "r"), "is required: --file")
	contains(t, asks(t, url, 1, "patch", "r", "--file", filepath.Join(t.TempDir(), "none")), "cannot be read")
}

func text(t *testing.T, s *room.Snapshot) string {
	t.Helper()
	b, err := s.MarshalJSON()
	if err != nil {
		t.Fatal(err)
	}
	return string(b)
}

// meddler edits a room after each read, a set number of times.
type meddler struct {
	room.Host
	times int
}

func (m *meddler) Document(ctx context.Context, id string, keys ...string) (*room.Snapshot, error) {
	s, err := m.Host.Document(ctx, id, keys...)
	if m.times > 0 && err == nil {
		m.times--
		_, err = m.Write(ctx, id, room.Write{Patches: fmt.Appendf(nil, `[{"late%d/B":{"_exists":true}}]`, m.times)})
	}
	return s, err
}

// On a server that cannot restore in one step, the room matches the file even if it was edited meanwhile.
func TestRestoreWhileRoomIsEdited(t *testing.T) {
	m := &meddler{times: 3}
	rooms, url := serveRooms(t, func(c *roomhttp.Config) { m.Host, c.Host = c.Host, m })
	s, _ := room.ParseSnapshot([]byte(`{"timestamp":7,"state":{"a/B":{"_exists":true,"x":1,"y":1},"b/B":{"_exists":true}}}`))
	if _, err := rooms.Create(t.Context(), "r", s); err != nil {
		t.Fatal(err)
	}
	file := writeFile(t, `{"timestamp":2,"state":{"a/B":{"_exists":true,"x":2}},"timestamps":{}}`)
	said := asks(t, url, 0, "restore", "r", "--file", file)
	got, err := rooms.Document(t.Context(), "r")
	if err != nil {
		t.Fatal(err)
	}
	contains(t, said, fmt.Sprintf("room r is restored, at timestamp %d\n", got.Timestamp()))
	contains(t, text(t, got), `"a/B":{"_exists":true,"x":2}`, `"b/B":{"_exists":false}`, `"late0/B":{"_exists":false}`, `"late2/B":{"_exists":false}`)
	contains(t, asks(t, url, 0, "restore", "r", "--file", file, "--json"), fmt.Sprintf(`{"timestamp":%d,"created":0,"changed":0,"deleted":0}`, got.Timestamp()))
	contains(t, asks(t, url, 0, "restore", "new", "--file", file), "room new is created, at timestamp 2\n")
	contains(t, asks(t, url, 1, "restore", "r", "--file", writeFile(t, `{"documentPatches":[]}`)), `there is no member "state"`)
}

func TestKick(t *testing.T) {
	s := start(t, withSecret)
	url := "http://" + s.admin
	one, two := s.dial(t, "r", mint(t, "r")), s.dial(t, "r", mint(t, "r"))
	contains(t, asks(t, url, 0, "sessions", "r"), "CLIENT ", "c       readwrite  ")
	contains(t, asks(t, url, 1, "kick", "r", "other"), "client other is not in room r")
	contains(t, asks(t, url, 0, "kick", "r", "c", "--ban", "10m", "--reason", "no spam"), "client c was removed from room r; it is banned for 10m\n")
	if end := awaitClose(t, one); end != (canvas.End{Code: 1008, Reason: "no spam"}) {
		t.Error(end)
	}
	awaitClose(t, two)
	if _, bans, _ := get(t, s.admin, "/v1/rooms/r/bans"); !strings.Contains(bans, `"clientId":"c"`) {
		t.Errorf("bans = %s", bans)
	}
}

func TestCommandsUseAPIKey(t *testing.T) {
	s := start(t, withSecret, "--api-keys-file", writeFile(t, "[]"))
	code, _, stderr := weft(t, map[string]string{"WEFT_API_KEY": "a-secret-key"}, "rooms", "--api-url", "http://"+s.admin)
	if code != exitFailed || !strings.Contains(stderr, "set --api-key") || strings.Contains(stderr, "a-secret-key") {
		t.Errorf("status %d, %s", code, stderr)
	}
	code, _, stderr = weft(t, nil, "rooms", "--api-url", "http://"+s.listen)
	if code != exitFailed || !strings.Contains(stderr, "is not the Weft API") {
		t.Errorf("status %d, %s", code, stderr)
	}
}
