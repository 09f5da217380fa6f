package commands

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"github.com/weftsync/weft/cmd/weft/internal/cli"
	"github.com/weftsync/weft/cmd/weft/internal/clitest"
	"github.com/weftsync/weft/internal/wire/apiv1"
	"github.com/weftsync/weft/internal/wire/canvas"
	"github.com/weftsync/weft/room/roomhttp"
)

func TestHistoryCommands(t *testing.T) {
	location := "file://" + t.TempDir()
	s := weft.Start(t, nil, "--dev", "--archive-url", location)
	url := "http://" + s.Admin
	edit := func(subject, patch string) {
		t.Helper()
		token, err := jwt.NewWithClaims(jwt.SigningMethodHS256, jwt.MapClaims{"sub": subject}).SignedString([]byte("nobody checks it"))
		if err != nil {
			t.Fatal(err)
		}
		conn := s.Dial(t, "r", token)
		clitest.Send(t, conn, canvas.Hello)
		clitest.Send(t, conn, canvas.Patch("m", "["+patch+"]"))
		clitest.AwaitText(t, conn, `"ack"`)
	}
	holds := func(want string) {
		t.Helper()
		_, text, _ := clitest.Get(t, s.Admin, "/v1/rooms/r/document")
		var d apiv1.Snapshot
		if err := json.Unmarshal([]byte(text), &d); err != nil {
			t.Fatal(err)
		}
		if got := fmt.Sprint(d.State["a/N"]["x"], d.State["b,c/N"]["x"]); got != want {
			t.Fatalf("the room has %s, want %s", got, want)
		}
	}
	undo := func(answer string) {
		t.Helper()
		_, command, _ := strings.Cut(answer, "To undo this: weft ")
		asks(t, url, 0, strings.Fields(command)...)
	}

	edit("ada", `{"a/N":{"_exists":true,"x":1},"b,c/N":{"_exists":true,"x":1}}`)
	saved := asks(t, url, 0, "versions", "r", "--save", "Größe \x1b[31m")
	edit("bob\n", `{"a/N":{"_exists":false},"b,c/N":{"x":2}}`)
	edit("ada", `{"b,c/N":{"x":3}}`)

	if out := asks(t, url, 0, "history", "r", "--subject", "bob\n", "--since", "1h ago"); !regexp.MustCompile(
		`^--since '1h ago' is read as .*, 1 hour ago\nWHEN .*\n.* edit +"bob\\n" +c +\+0 ~1 -1 +0 +1 +1\n$`).MatchString(out) {
		t.Error(out)
	}
	_, _, warned := weft.Run(t, map[string]string{"WEFT_API_URL": url}, "history", "r", "--subject", "bob", "--subject", "ada")
	contains(t, warned, "subject: the flag is repeated, and only its last value counts")
	_, want, _ := clitest.Get(t, s.Admin, "/v1/rooms/r/history?limit=1")
	if got := asks(t, url, 0, "history", "r", "--limit", "1", "--json"); got != want {
		t.Errorf("%s, want %s", got, want)
	}

	contains(t, asks(t, url, 0, "revert", "r", "--subject", "bob\n", "--since", "1h", "--dry-run"), "nothing was changed", "1 created, 0 changed", "on them: 1\n  b,c/N\n")
	holds("<nil> 3")
	contains(t, asks(t, url, 0, "revert", "r", "--subject", "bob\n", "--subject", "ada", "--subject", "eve", "--since", "1h", "--dry-run"),
		"subject ada, subject eve", "0 created, 0 changed, 1 deleted", "--subject eve matches nothing")
	answer := asks(t, url, 0, "revert", "r", "--subject", "bob\n", "--since", "1h")
	holds("1 3")
	undo(answer)
	holds("<nil> 3")
	for want, flags := range map[string][]string{
		"1 1": {"--key", "a/N", "--key", "b,c/N"}, "<nil> 1": {"--key", "b,c/N"}, "1 3": {"--only-deleted"},
	} {
		answer := asks(t, url, 0, append([]string{"restore", "r", "--version", "Größe \x1b[31m"}, flags...)...)
		holds(want)
		undo(answer)
		holds("<nil> 3")
	}
	contains(t, asks(t, url, 0, "restore", "r", "--at", "now", "--key", "A"), "--key A matches nothing then or now; did you mean --key a?")
	contains(t, asks(t, url, 0, "revert", "r", "--subject", "Ada", "--since", "1h"), "--subject Ada matches nothing", "did you mean --subject ada?")
	contains(t, asks(t, url, 0, "revert", "r", "--subject", "ada", "--client", "server", "--since", "1h"), "--client server matches nothing by that subject")
	contains(t, asks(t, url, 0, "history", "r", "--client", "ada"), "did you mean --subject ada?")
	contains(t, asks(t, url, 0, "restore", "r", "--at", "now"), "no component had to change")

	var list apiv1.Versions
	if err := json.Unmarshal([]byte(asks(t, url, 0, "versions", "r", "--json")), &list); err != nil || len(list.Versions) != 1 {
		t.Fatal(list, err)
	}
	v := list.Versions[0]
	contains(t, saved, v.ID)
	contains(t, asks(t, url, 0, "versions", "r"), v.ID, `"Größe \x1b[31m"`, "SAVED", v.SavedAt.Local().Format("15:04:05.000"))
	for _, from := range [][]string{{"--at", fmt.Sprint(v.Timestamp)}, {"--version", v.ID, "--archive-url", location}} {
		dir := t.TempDir()
		asks(t, url, 0, append([]string{"export", "r", "--dir", dir}, from...)...)
		text, err := os.ReadFile(filepath.Join(dir, "r.json"))
		if err != nil || strings.Count(strings.ReplaceAll(string(text), " ", ""), `"_exists":true,"x":1`) != 2 {
			t.Errorf("%q: %s; error %v", from, text, err)
		}
	}

	contains(t, asks(t, url, cli.ExitFailed, "restore", "r", "--at", "1798000000"), "seconds since 1970")
	asks(t, url, 0, "delete", "r")
	contains(t, asks(t, url, 0, "restore", "r", "--at", "now", "--dry-run"), "take the moment before")
	answer = asks(t, url, 0, "restore", "r", "--version", v.ID, "--api-url", url)
	holds("1 1")
	contains(t, answer, "weft delete r --api-url "+url)
	undo(answer)
	asks(t, url, cli.ExitFailed, "room", "r")
	contains(t, asks(t, url, 0, "versions", "r", "--delete", v.Name), "is deleted")
	contains(t, asks(t, url, cli.ExitFailed, "restore", "r", "--version", v.ID, "--json"), "no such version", `"status":404`)
}

func TestListedTimeSelectsItsHistoryItem(t *testing.T) {
	ended := time.Date(2025, 1, 15, 14, 30, 5, 123450000, time.UTC)
	var asked []string
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var body struct{ At, From, To string }
		if r.Method == http.MethodPost && json.NewDecoder(r.Body).Decode(&body) == nil {
			asked = append(asked, body.At+body.From+" "+body.To)
		}
		fmt.Fprintf(w, `{"items":[{"from":7,"to":9,"startedAt":"2025-01-15T14:29:00Z","endedAt":%q}]}`, ended.Format(time.RFC3339Nano))
	}))
	when, _, _ := strings.Cut(strings.Split(asks(t, server.URL, 0, "history", "r"), "\n")[1], "  ")
	asks(t, server.URL, 0, "restore", "r", "--at", when)
	asks(t, server.URL, 0, "revert", "r", "--client", "c", "--since", when, "--until", when)
	server.Close()
	if got, want := strings.Join(asked, ","), "2025-01-15T14:30:05.123999999Z ,7 2025-01-15T14:30:05.123999999Z"; got != want {
		t.Errorf("%s is sent as %s, want %s", when, got, want)
	}
}

func TestNoUndoIsPromisedWithoutHistory(t *testing.T) {
	s := weft.Start(t, nil, "--dev", "--archive-url", "file://"+t.TempDir(), "--history-retention", "0")
	url, conn := "http://"+s.Admin, s.Dial(t, "r", "any")
	clitest.Send(t, conn, canvas.Hello)
	for _, key := range []string{"a/N", "b/N"} {
		clitest.Send(t, conn, canvas.Patch(key, `[{"`+key+`":{"_exists":true}}]`))
		clitest.AwaitText(t, conn, `"ack"`)
		asks(t, url, 0, "versions", "r", "--save", key)
	}
	contains(t, asks(t, url, 0, "restore", "r", "--version", "a/N"), "the state that is taken", "shapes: 0 created, 0 changed, 1 deleted", "cannot be undone")
	asks(t, url, 0, "versions", "r", "--save", "a/N")
	contains(t, asks(t, url, cli.ExitFailed, "versions", "r", "--delete", "a/N"), "2 versions have that name")
}

func TestHistoryFollowsShortPages(t *testing.T) {
	pages := map[string]string{
		"":  `{"items":[],"next":"1"}`,
		"1": `{"items":[{"clientId":"one"}],"next":"2"}`,
		"2": `{"items":[{"clientId":"two"}],"next":"3"}`,
		"3": `{"items":[{"clientId":"three"}],"next":null}`,
	}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { fmt.Fprint(w, pages[r.URL.Query().Get("after")]) }))
	defer server.Close()
	contains(t, asks(t, server.URL, 0, "history", "r"), "one", "two", "three")
	contains(t, asks(t, server.URL, 0, "history", "r", "--limit", "2"), "one", "two", "More results: --after 3")
}

func TestHistoryCommandsRefuse(t *testing.T) {
	_, url := serveRooms(t)
	for line, want := range map[string]string{
		"history r --since soon":                     "is not a moment",
		"history r --since 1h ago":                   "put quotes",
		"restore r":                                  "--at MOMENT, --version NAME or --file FILE",
		"restore r --at=":                            "at: is empty",
		"restore r --at 2999-01-01":                  "in the future",
		"restore r --at 1 --version v":               "together with version",
		"restore r --at 1 --file f":                  "together with at",
		"restore r --at 1 --key a --key=":            "empty",
		"restore r --at 1 --data-dir d":              "running server",
		"restore r --file f --only-deleted":          "need --at",
		"revert r --since 1h":                        "an author is required",
		"revert r --subject s --client c --client d": "either all with",
		"revert r --subject s":                       "--since 1h",
		"revert r --subject= --client c --since 1":   "is empty, or is not UTF-8 (from --subject)",
		"revert r --subject s --since 1 --until=":    "until: is empty",
		"versions r --save=":                         "save: is empty",
		"versions r --save caf\xe9":                  "UTF-8",
		"versions r --at 1":                          "--save NAME",
		"versions r --save a --delete b":             "together with delete",
		"export --dir d --at 1h":                     "name the rooms",
		"export r --dir d --at 1 --data-dir e":       "running server",
	} {
		contains(t, asks(t, url, cli.ExitSetting, strings.Fields(line)...), want)
	}
	wrong := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		(&roomhttp.Problem{Status: http.StatusNotFound, Detail: "there is nothing at this address"}).Answer(w)
	}))
	defer wrong.Close()
	for _, line := range []string{"history r", "versions r", "restore r --at 1", "revert r --client c --since 1", "export r --at 1 --dir " + t.TempDir()} {
		contains(t, asks(t, url, cli.ExitFailed, strings.Fields(line)...), "give the host an archive")
		contains(t, asks(t, wrong.URL, cli.ExitFailed, strings.Fields(line)...), "nothing at this address")
	}
}
