package cluster

import (
	"bufio"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/weftsync/weft/cluster/internal/clustertest"
	"github.com/weftsync/weft/cluster/internal/replog"
	"github.com/weftsync/weft/cluster/internal/schema"
	"github.com/weftsync/weft/internal/driver/search"
	"github.com/weftsync/weft/internal/testutil/poll"
	"github.com/weftsync/weft/room/roomhttp"
)

// The API of any node serves every room.
func TestAPIWorksOnAnyNode(t *testing.T) {
	t.Parallel()
	redis := clustertest.StartRealRedis(t)
	db := clustertest.Dial(t, redis)
	for n := range replog.Partitions { // as release 0.9 has created them, so that new rooms count from 1
		if err := db.HSet(t.Context(), schema.Keys{Prefix: schema.DefaultPrefix}.Base(n), "edges", "").Err(); err != nil {
			t.Fatal(err)
		}
	}
	var nodes []string
	var hosts []*Node
	for _, name := range []string{"a", "b"} {
		hosts = append(hosts, startNode(t, redis, func(c *Config) { c.NodeName = name }))
		handler, err := roomhttp.New(roomhttp.Config{Host: hosts[len(hosts)-1]})
		if err != nil {
			t.Fatal(err)
		}
		server := httptest.NewServer(handler)
		t.Cleanup(server.Close)
		nodes = append(nodes, server.URL+"/v1/rooms")
	}
	do := func(node int, method, path, body string, headers ...string) *http.Response {
		t.Helper()
		r, err := http.NewRequestWithContext(t.Context(), method, nodes[node]+path, strings.NewReader(body))
		if err != nil {
			t.Fatal(err)
		}
		for i := 0; i < len(headers); i += 2 {
			r.Header.Set(headers[i], headers[i+1])
		}
		response, err := (&http.Client{Timeout: poll.Timeout}).Do(r)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { response.Body.Close() })
		return response
	}
	is := func(r *http.Response, status int, want string) {
		t.Helper()
		text, err := io.ReadAll(r.Body)
		if err != nil || r.StatusCode != status || !strings.Contains(string(text), want) {
			t.Errorf("%d with %.1000s, %v; want %d with %.1000s", r.StatusCode, text, err, status, want)
		}
	}
	const jsonPatch = "application/json-patch+json"
	for _, id := range []string{"/one", "/two", "/three"} { // either node may own each of them
		is(do(0, "PATCH", id+"/document", `{"documentPatches":[]}`), 404, "no such room")
		is(do(0, "PUT", id, ""), 201, `"owner":"`)
		is(do(1, "PUT", id, "", "If-None-Match", "*"), 412, "exists")
		events := do(1, "GET", id+"/changes", "", "Accept", "text/event-stream")
		is(do(0, "PATCH", id+"/document", `{"documentPatches":[{"a":{"_exists":true,"x":1}}]}`, "Idempotency-Key", "k"), 200, `{"timestamp":1}`)
		is(do(1, "PATCH", id+"/document", `{"documentPatches":[{"a":{"_exists":true,"x":1}}]}`, "Idempotency-Key", "k"), 200, `{"timestamp":1}`)
		is(do(1, "PATCH", id+"/document", `[{"op":"test","path":"/a/x","value":1},{"op":"add","path":"/a/x","value":2}]`, "Content-Type", jsonPatch), 200, `{"timestamp":2}`)
		is(do(0, "PATCH", id+"/document", `[{"op":"test","path":"/a/x","value":1}]`, "Content-Type", jsonPatch), 409, "failed")
		is(do(0, "GET", id+"/document", "", "If-None-Match", `"2"`), 304, "")
		is(do(1, "GET", id+"/document?keys=a", ""), 200, `"state":{"a":{"_exists":true,"x":2}}`)
		is(do(0, "GET", id+"/changes?since=1", ""), 200, `{"since":1,"timestamp":2,"documentPatches":[{"a":{"x":2}}]}`)
		is(do(1, "POST", id+"/copy", `{"to":"copy of `+id[1:]+`"}`), 201, `"timestamp":2`)
		lines := bufio.NewScanner(events.Body)
		for _, want := range []string{`"clientId":"server","subject":null,"documentPatches":[{"a":{"_exists":true,"x":1}}]`, `"x":2`} {
			for lines.Scan() && !strings.Contains(lines.Text(), want) {
			}
			if !strings.Contains(lines.Text(), want) {
				t.Errorf("the stream ends without %s: %v", want, lines.Err())
			}
		}
		is(do(0, "PUT", id+"/bans/c", `{"ttl":"1h"}`, "Idempotency-Key", "k"), 204, "")
		is(do(0, "DELETE", id+"/bans/c", ""), 204, "")
		is(do(1, "PUT", id+"/bans/c", `{"ttl":"1h"}`, "Idempotency-Key", "k"), 204, "")
		is(do(1, "GET", id+"/bans/c", ""), 404, "not banned")
		is(do(1, "DELETE", id, "", "If-Match", `"0", "1"`), 412, "new ETag")
		is(do(0, "DELETE", id, "", "If-Match", `"1", "2"`, "Idempotency-Key", "k"), 204, "")
		is(do(1, "DELETE", id, "", "If-Match", `"1", "2"`, "Idempotency-Key", "k"), 204, "")
		for lines.Scan() { // until the stream ends
		}
		is(do(1, "GET", id, ""), 404, "no such room")
	}
	is(do(0, "PUT", "/parts", ""), 201, "")
	for node := range nodes { // the second request of each pair is a retry
		is(do(node, "PATCH", "/parts/document", `{"documentPatches":[{"a/N":{"x":0}},{"a/N":{"_exists":true,"x":1},"a/T":{"_exists":true,"t":"Hi"},"b/N":{"_exists":true}}]}`, "Idempotency-Key", "k"),
			200, `{"timestamp":1,"ignored":[{"key":"a/N","reason":"missing"`)
		is(do(node, "GET", "/parts/entities?text=hi&fields=N.x", ""), 200, `{"timestamp":1,"items":[{"id":"a","components":{"N":{"x":1}}}],"next":null}`)
		is(do(node, "GET", "/parts/entities?limit=1", ""), 200, `"next":"a"`)
		if part, err := hosts[node].Driver().DocumentFor(t.Context(), "parts", &search.Query{IDs: search.NamesOf("b"), Limit: 1}); err != nil || part.Len() != 1 {
			t.Errorf("the owner sends %v, %v; want one component", part, err)
		}
	}
	for node := range nodes {
		is(do(node, "DELETE", "/parts/entities/a", "", "Idempotency-Key", "k"), 200, `{"timestamp":2}`)
		is(do(node, "GET", "/parts/entities/a", ""), 404, "no such entity")
	}
	large := `{"timestamp":1,"state":{"a":{"_exists":true,"text":"` + strings.Repeat("é", 1<<20) + `"}},"timestamps":{"a":{"_exists":1,"text":1}}}`
	is(do(0, "PUT", "/large", large), 201, `"timestamp":1`)
	is(do(1, "GET", "/large/document", ""), 200, large)
	is(do(0, "GET", "/large/changes", ""), 200, strings.Repeat("é", 1<<20))
	is(do(1, "POST", "/large/copy", `{"to":"large2"}`), 201, `"timestamp":1`)
	is(do(0, "GET", "/large2/document", ""), 200, large)
	is(do(1, "GET", "?limit=2", ""), 200, `"next":"copy of three"`)
	is(do(0, "GET", "?after=copy%20of%20three", ""), 200, `"next":null`)
}
