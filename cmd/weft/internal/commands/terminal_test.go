package commands

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/weftsync/weft/cmd/weft/internal/cli"
)

const controlText = "a\x1b[2J\u009b31m\u202e\u2066\u2028\r\x7fb"

func TestCommandsEscapeControlCharacters(t *testing.T) {
	// JSON may hold these as they are.
	quoted, _ := json.Marshal(controlText)
	text := strings.NewReplacer(`\u2028`, "\u2028").Replace(string(quoted))
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body := `{"items":[{"id":T,"clientId":T,"metadata":{"name":T},"node":T,"owner":T,"name":T,"state":T,"version":T,"rooms":null}],"next":null}`
		switch r.URL.Path {
		case "/v1/events":
			body = "data: {\"kind\":T,\"node\":T}\n\n"
		case "/v1/rooms/refused":
			w.Header().Set("Content-Type", "application/problem+json")
			w.WriteHeader(http.StatusBadRequest)
			body = `{"status":400,"title":"Bad Request","detail":T}`
		}
		_, _ = w.Write([]byte(strings.ReplaceAll(body, ":T", ":"+text)))
	}))
	defer server.Close()
	for _, command := range []string{"sessions r", "sessions r --json", "rooms", "nodes", "events", "events --json", "room refused", "room refused --json"} {
		_, out, errs := weft.Run(t, nil, strings.Fields(command+" --api-url "+server.URL)...)
		if all := out + errs; strings.ContainsAny(all, "\x1b\u009b\u202e\u2066\u2028\r\x7f") || !strings.Contains(all, `\u009b31m\u202e`) {
			t.Errorf("weft %s printed %q", command, all)
		}
		var list listing[session]
		if command == "sessions r --json" && (json.Unmarshal([]byte(out), &list) != nil || list.Items[0].ClientID != controlText) {
			t.Errorf("the JSON has changed its meaning: %s", out)
		}
	}
}

func TestTableAlignsByDisplayWidth(t *testing.T) {
	var rows [][]cell
	for _, name := range []string{"設計室", "e\u0301", "👩\u200d💻", "a\n"} {
		rows = append(rows, []cell{{text: name}, {text: "x", color: red}})
	}
	var out strings.Builder
	err := style(true).table(cli.NewProgram(cli.Build{}, nil, &out, nil).Stdout, nil, rows)
	want := strings.ReplaceAll("設計室   x\ne\u0301        x\n👩\u200d💻       x\na\\u000a  x\n", "x", "\x1b[31mx\x1b[0m")
	if err != nil || out.String() != want {
		t.Errorf("%v\n%s", err, &out)
	}
}
