package main

import (
	"encoding/json"
	"net/http"
	"strings"
	"testing"
)

// cordonAndBack cordons the only node, checks that a load balancer would notice, and uncordons it.
func cordonAndBack(t *testing.T, admin string) {
	t.Helper()
	var nodes struct{ Items []struct{ ID string } }
	_, text, _ := get(t, admin, "/v1/nodes")
	if err := json.Unmarshal([]byte(text), &nodes); err != nil || len(nodes.Items) != 1 {
		t.Fatalf("%v in %s", err, text)
	}
	for _, step := range []struct {
		verb   string
		status int
		ready  string
	}{{"cordon", http.StatusServiceUnavailable, "this node is cordoned"}, {"uncordon", http.StatusOK, "ok"}} {
		r, err := http.NewRequestWithContext(t.Context(), http.MethodPost, "http://"+admin+"/v1/nodes/"+nodes.Items[0].ID+"/"+step.verb, nil)
		if err != nil {
			t.Fatal(err)
		}
		answer, err := http.DefaultClient.Do(r)
		if err != nil {
			t.Fatal(err)
		}
		answer.Body.Close()
		if status, body, _ := get(t, admin, "/readyz"); answer.StatusCode != http.StatusOK || status != step.status || !strings.HasPrefix(body, step.ready) {
			t.Errorf("%s got status %d; /readyz: %d %q", step.verb, answer.StatusCode, status, body)
		}
	}
}

func TestCordonedNodeIsNotReady(t *testing.T) {
	s := start(t, withSecret)
	cordonAndBack(t, s.admin)
	awaitText(t, s.dial(t, "r", mint(t, "r")), `"clientCount"`)
}
