package docker

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/weftsync/weft/internal/wire/canvas"
)

// rolesFile returns the path of rules under which a guest may only comment.
func rolesFile(t *testing.T) string {
	t.Helper()
	const rules = `
defaultRole: editor
roles:
  editor: {create: true, change: all, delete: all}
  guest: {create: true, change: all, components: [Comment]}
`
	path := filepath.Join(t.TempDir(), "rules.yaml")
	if err := os.WriteFile(path, []byte(rules), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

// checkRoles makes a client of each node a guest through the next node, and checks that it may then only comment.
func (c *faultCluster) checkRoles(t *testing.T, prefix string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), waitTimeout)
	defer cancel()
	for i, n := range c.nodes {
		room := fmt.Sprint(prefix, "-", i)
		api := "http://" + c.nodes[(i+1)%len(c.nodes)].Admin + "/v1/rooms/" + room
		conn := dial(t, "ws://"+n.Addr+"/", room, "guest")
		if err := conn.Send(ctx, canvas.Hello); err != nil {
			t.Fatal(err)
		}
		exchangeOn(t, conn, "as an editor")
		var sessions struct{ Items []struct{ ID string } }
		if err := json.Unmarshal([]byte(mustCall(t, http.MethodGet, api+"/sessions", "")), &sessions); err != nil || len(sessions.Items) != 1 {
			t.Fatalf("room %s has the sessions %v: %v", room, sessions.Items, err)
		}
		mustCall(t, http.MethodPatch, api+"/sessions/"+url.PathEscape(sessions.Items[0].ID), `{"role":"guest"}`)
		mustCall(t, http.MethodPut, api+"/subjects/ada/grant", `{"role":"guest","ttl":"1h"}`)
		if err := conn.Edit(ctx, "as a guest", `[{"c/Comment":{"_exists":true},"s/Shape":{"_exists":true}}]`); err != nil {
			t.Fatal(err)
		}
		if got := mustCall(t, http.MethodGet, api+"/document", ""); !strings.Contains(got, "c/Comment") || strings.Contains(got, "s/Shape") {
			t.Errorf("a guest on %s has made room %s %s", n.Name, room, got)
		}
		conn.CloseNow()
	}
}

// mustCall returns the answer to an API request, which must succeed.
func mustCall(t *testing.T, method, address, body string) string {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), waitTimeout)
	defer cancel()
	request, err := http.NewRequestWithContext(ctx, method, address, strings.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	request.Close = true // the node is restarted later
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	if err != nil || response.StatusCode >= http.StatusMultipleChoices {
		t.Fatalf("%s %s: %s %s, %v", method, address, response.Status, text, err)
	}
	return string(text)
}
