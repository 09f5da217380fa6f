package cluster

import (
	"encoding/json"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/weftsync/weft/cluster/internal/clustertest"
	"github.com/weftsync/weft/internal/wire/apiv1"
	"github.com/weftsync/weft/room"
	"github.com/weftsync/weft/room/roomhttp"
)

// Every node reports the same sessions, bans and presence for a room.
func TestSessionsAPIWorksOnAnyNode(t *testing.T) {
	t.Parallel()
	redis := clustertest.StartRealRedis(t)
	var nodes []*Node
	var handlers []http.Handler
	for _, name := range []string{"a", "b"} {
		node := startNode(t, redis, func(c *Config) { c.NodeName = name })
		handler, err := roomhttp.New(roomhttp.Config{Host: node})
		if err != nil {
			t.Fatal(err)
		}
		nodes, handlers = append(nodes, node), append(handlers, handler)
	}
	do := func(node int, method, path, body string, status int) string {
		t.Helper()
		w := httptest.NewRecorder()
		handlers[node].ServeHTTP(w, httptest.NewRequest(method, "/v1/rooms/r"+path, strings.NewReader(body)))
		text, _ := io.ReadAll(w.Body)
		if w.Code != status {
			t.Errorf("%s %s: %d with %s, want %d", method, path, w.Code, text, status)
		}
		return string(text)
	}
	do(0, "PUT", "", "", 201)
	ada := room.ConnectOptions{Socket: discardSocket{}, Client: "ada", Grant: room.Grant{Permission: room.ReadWrite}}
	session, err := nodes[0].Connect(t.Context(), "r", ada)
	if err != nil {
		t.Fatal(err)
	}
	var list struct{ Items []apiv1.Session }
	if err := json.Unmarshal([]byte(do(1, "GET", "/sessions", "", 200)), &list); err != nil || len(list.Items) != 1 || list.Items[0].Node != "a" {
		t.Fatalf("%+v, %v", list, err)
	}

	// Presence sent to one node and then to another appears only once.
	const cursor = `{"ephemeralPatches":[{"bot/Cursor":{"_exists":true,"x":1}}]}`
	do(0, "PUT", "/presence/bot?count=true", cursor, 204)
	do(1, "PUT", "/presence/bot?count=true", cursor, 204)
	do(0, "PUT", "/presence/bot?count=true", cursor, 204)
	if err := json.Unmarshal([]byte(do(1, "GET", "/sessions", "", 200)), &list); err != nil || len(list.Items) != 2 {
		t.Errorf("%+v, %v", list, err)
	}
	do(1, "DELETE", "/presence/bot", "", 204)
	do(0, "DELETE", "/presence/bot", "", 404)

	do(1, "DELETE", "/sessions/"+session.ID()+"?ban=1h&reason=spam", "", 204)
	if _, err := nodes[1].Connect(t.Context(), "r", ada); err == nil || !strings.Contains(err.Error(), "spam") {
		t.Errorf("connecting to one node after a ban on the other: %v", err)
	}
	do(0, "DELETE", "/bans/ada", "", 204)
}
