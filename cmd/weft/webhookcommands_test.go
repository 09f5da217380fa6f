package main

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"testing"
)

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
	contains(t, asks(t, server.URL, 2, "webhooks"), `there is no command "webhooks"`)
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
