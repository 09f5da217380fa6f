package commands

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/weftsync/weft/cmd/weft/internal/cli"
	"github.com/weftsync/weft/cmd/weft/internal/clitest"
	"github.com/weftsync/weft/internal/wire/canvas"
	"github.com/weftsync/weft/room"
	"github.com/weftsync/weft/room/roomhttp"
)

// asks runs a command against a server, and returns what it prints.
func asks(t *testing.T, url string, code int, args ...string) string {
	t.Helper()
	got, out, stderr := weft.Run(t, map[string]string{"WEFT_API_URL": url}, args...)
	if got != code || (code == cli.ExitOK) != (stderr == "") || strings.Contains(out, "\x1b") {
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
		_, want, _ := clitest.Get(t, strings.TrimPrefix(url, "http://"), "/v1"+path)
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
		return asks(t, url, code, append([]string{"patch", "r", "--file", clitest.WriteFile(t, text)}, args...)...)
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
	if os.Stdin, err = os.Open(clitest.WriteFile(t, `[{"a/B":{"x":4}}]`)); err != nil {
		t.Fatal(err)
	}
	defer os.Stdin.Close()
	contains(t, asks(t, url, 0, "patch", "r", "--file", "-"), "timestamp 4")
	_, _, warning := weft.Run(t, map[string]string{"WEFT_API_URL": url}, "patch", "r", "--file", clitest.WriteFile(t, `[{"new/B":{"x":1}}]`))
	contains(t, warning, "new/B was ignored", "_exists: true")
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

// concurrentEditor edits a room before and after each read, and before each restore, a set number of times.
type concurrentEditor struct {
	room.Host
	times int
}

func (m *concurrentEditor) edit(ctx context.Context, id string) error {
	if m.times == 0 {
		return nil
	}
	m.times--
	_, err := m.Write(ctx, id, room.Write{Patches: fmt.Appendf(nil, `[{"late%d/B":{"_exists":true}}]`, m.times)})
	return err
}

func (m *concurrentEditor) Document(ctx context.Context, id string, keys ...string) (*room.Snapshot, error) {
	if err := m.edit(ctx, id); err != nil {
		return nil, err
	}
	s, err := m.Host.Document(ctx, id, keys...)
	if err != nil {
		return nil, err
	}
	return s, m.edit(ctx, id)
}

func (m *concurrentEditor) Restore(ctx context.Context, id string, r room.Restore) (room.Restored, error) {
	if err := m.edit(ctx, id); err != nil {
		return room.Restored{}, err
	}
	return m.Host.Restore(ctx, id, r)
}

// The room matches the file even if it is edited between all of the command's steps.
func TestRestoreWhileRoomIsEdited(t *testing.T) {
	m := &concurrentEditor{times: 3}
	rooms, url := serveRooms(t, func(c *roomhttp.Config) { m.Host, c.Host = c.Host, m })
	s, _ := room.ParseSnapshot([]byte(`{"timestamp":7,"state":{"a/B":{"_exists":true,"x":1,"y":1},"b/B":{"_exists":true}}}`))
	if _, err := rooms.Create(t.Context(), "r", s); err != nil {
		t.Fatal(err)
	}
	file := clitest.WriteFile(t, `{"timestamp":2,"state":{"a/B":{"_exists":true,"x":2}},"timestamps":{}}`)
	said := asks(t, url, 0, "restore", "r", "--file", file)
	got, err := rooms.Document(t.Context(), "r")
	if err != nil {
		t.Fatal(err)
	}
	contains(t, said, fmt.Sprintf("room r is restored, at timestamp %d\n", got.Timestamp()))
	contains(t, text(t, got), `"a/B":{"_exists":true,"x":2}`, `"b/B":{"_exists":false}`, `"late0/B":{"_exists":false}`, `"late1/B":{"_exists":false}`, `"late2/B":{"_exists":false}`)
	contains(t, asks(t, url, 0, "restore", "r", "--file", file, "--json"), fmt.Sprintf(`{"timestamp":%d,"created":0,"changed":0,"deleted":0}`, got.Timestamp()))
	contains(t, asks(t, url, 0, "restore", "new", "--file", file), "room new is created, at timestamp 2\n")
	contains(t, asks(t, url, 1, "restore", "r", "--file", clitest.WriteFile(t, `{"documentPatches":[]}`)), `there is no member "state"`)
}

func TestKick(t *testing.T) {
	s := weft.Start(t, clitest.WithSecret)
	url := "http://" + s.Admin
	one, two := s.Dial(t, "r", clitest.Mint(t, "r")), s.Dial(t, "r", clitest.Mint(t, "r"))
	contains(t, asks(t, url, 0, "sessions", "r"), "CLIENT ", "c       readwrite  ")
	contains(t, asks(t, url, 1, "kick", "r", "other"), "client other is not in room r")
	contains(t, asks(t, url, 0, "kick", "r", "c", "--ban", "10m", "--reason", "no spam"), "client c was removed from room r; it is banned for 10m\n")
	if end := clitest.AwaitClose(t, one); end != (canvas.End{Code: 1008, Reason: "no spam"}) {
		t.Error(end)
	}
	clitest.AwaitClose(t, two)
	if _, bans, _ := clitest.Get(t, s.Admin, "/v1/rooms/r/bans"); !strings.Contains(bans, `"clientId":"c"`) {
		t.Errorf("bans = %s", bans)
	}
}

func TestCommandsUseAPIKey(t *testing.T) {
	s := weft.Start(t, clitest.WithSecret, "--api-keys-file", clitest.WriteFile(t, "[]"))
	code, _, stderr := weft.Run(t, map[string]string{"WEFT_API_KEY": "a-secret-key"}, "rooms", "--api-url", "http://"+s.Admin)
	if code != cli.ExitFailed || !strings.Contains(stderr, "set --api-key") || strings.Contains(stderr, "a-secret-key") {
		t.Errorf("status %d, %s", code, stderr)
	}
	code, _, stderr = weft.Run(t, nil, "rooms", "--api-url", "http://"+s.Listen)
	if code != cli.ExitFailed || !strings.Contains(stderr, "is not the Weft API") {
		t.Errorf("status %d, %s", code, stderr)
	}
}

func TestWebhookCommands(t *testing.T) {
	asked := ""
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		asked = r.Method + " " + r.URL.String() + " " + string(body)
		fmt.Fprint(w, map[string]string{
			"/v1/webhooks":        `{"items":[{"id":"app","events":["room.created"],"rooms":[],"off":true,"waiting":2,"failed":1}],"next":null}`,
			"/v1/webhooks/failed": `{"items":[{"id":"e1","endpoint":"app","type":"room.created","room":"r","sequence":3,"time":"2026-01-02T03:04:05Z","tries":8,"error":"answered 500"}],"next":null}`,
			"/v1/webhooks/replay": `{"replayed":1}`,
		}[r.URL.Path])
	}))
	defer server.Close()
	for _, c := range []struct {
		args        []string
		want, asked string
	}{
		{[]string{"webhooks", "list"}, "app       off          2       1  room.created  all\n", "GET /v1/webhooks?limit=1000 "},
		{[]string{"webhooks", "failed", "--endpoint", "app"}, "e1     app       room.created  r     ", "GET /v1/webhooks/failed?endpoint=app&limit=1000 "},
		{[]string{"webhooks", "replay", "--id", "e1"}, "events queued for retry: 1\n", `POST /v1/webhooks/replay {"id":"e1"}`},
		{[]string{"webhooks", "replay", "--json"}, `{"replayed":1}`, "POST /v1/webhooks/replay {}"},
		{[]string{"webhooks", "test", "app"}, "endpoint app accepted the event\n", `POST /v1/webhooks/test {"endpoint":"app"}`},
	} {
		contains(t, asks(t, server.URL, 0, c.args...), c.want)
		if asked != c.asked {
			t.Errorf("%q: asked %s, want %s", c.args, asked, c.asked)
		}
	}
	contains(t, asks(t, server.URL, 2, "webhooks"), "needs one of failed, list, replay, test")
	contains(t, asks(t, server.URL, 0, "webhooks", "--help"), "weft webhooks replay")
}

func TestNodeCommands(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch r.Method + " " + r.URL.Path {
		case "POST /v1/nodes/n 1/drain":
			fmt.Fprint(w, `{"id":"n 1.x","name":"n 1","state":"draining"}`)
		case "GET /v1/events":
			fmt.Fprint(w, "id: 1-1\ndata: {\"id\":\"1-1\",\"time\":\"2026-01-02T03:04:05Z\",\"node\":\"n1\",\"kind\":\"ownership\",\"cause\":\"node died\",\"count\":2,\"subject\":\"n2\",\"partitions\":[1,2],\"seconds\":0.04}\n\n:\n\n")
			fmt.Fprint(w, `data: {"kind":"closed","cause":"peer","description":"the client disconnected"}`, "\n\n")
		case "GET /v1/trace":
			fmt.Fprintf(w, "data: {\"time\":\"2026-01-02T03:04:05Z\",\"node\":\"n1\",\"session\":%q,\"way\":\"in\",\"kind\":\"patch\",\"size\":70,\"leftOut\":2}\n\n", "s of "+r.FormValue("room"))
		default:
			http.NotFound(w, r)
		}
	}))
	defer server.Close()
	contains(t, asks(t, server.URL, 1, "trace", "a&b"), "  n1          in   patch             70 B  s of a&b, 2 earlier frames omitted\n")
	contains(t, asks(t, server.URL, 0, "drain", "n 1"), "node n 1 is draining\n")
	contains(t, asks(t, server.URL, 0, "drain", "n 1", "--json"), `"state":"draining"`)
	contains(t, asks(t, server.URL, 1, "events"), "  n1          ownership  node died n2, partitions: 2, 2 times, in 0.04 s\n", "closed     the client disconnected\n", "the server has ended the stream")
	contains(t, asks(t, server.URL, 1, "events", "--json"), `{"id":"1-1",`)
}
