package integration

import (
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net/http"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/weftsync/weft/integration/local"
	"github.com/weftsync/weft/internal/testutil/poll"
	"github.com/weftsync/weft/internal/wire"
)

// callRooms sends a request to the rooms API. Any answer must be a success or ask for a retry.
func callRooms(t *testing.T, s *server, method, path string, into io.Writer) (ok bool) {
	t.Helper()
	r, _ := http.NewRequestWithContext(t.Context(), method, s.admin+"/v1/rooms/"+path, nil) // the URL is valid
	answer, err := (&http.Client{Timeout: waitTimeout}).Do(r)
	if err != nil {
		t.Error(err)
		return false
	}
	defer answer.Body.Close()
	ok = answer.StatusCode < http.StatusMultipleChoices
	retry := answer.StatusCode == http.StatusServiceUnavailable && answer.Header.Get("Retry-After") != ""
	if _, err := io.Copy(into, answer.Body); err != nil || !ok && !retry {
		t.Errorf("%s %s: %s, %v", method, path, answer.Status, err)
	}
	return ok
}

func roomInfo(t *testing.T, s *server, room string) (info struct {
	Owner     string
	Timestamp float64
}) {
	t.Helper()
	var text strings.Builder
	if !callRooms(t, s, "GET", room, &text) || json.Unmarshal([]byte(text.String()), &info) != nil {
		t.Fatalf("room %s: %s", room, &text)
	}
	return info
}

// A node takes over rooms in use that add up to 1.5 times its memory limit. Clients and
// backends then ask for all of them at once, through another node.
func TestMemoryClusterWithMoreRoomsThanFit(t *testing.T) {
	const limit, rooms, roomMiB = 192 << 20, 18, 16
	redis := local.Need(t, "redis-server")
	at, seed := freeAddr(t), freeAddr(t)
	_, port, _ := strings.Cut(at, ":")
	launch(t, "redis", exec.Command(redis, "--bind", "127.0.0.1", "--port", port, "--dir", t.TempDir(), "--save", ""), "")
	start := func(name, gossip string, limit int) *server {
		s := launchWeftIn(t, "--redis-url", "redis://"+at, "--redis-volatile", "--node-name", name, "--gossip-listen", gossip,
			"--peer-listen", "127.0.0.1:0", "--join", seed, "--memory-limit", fmt.Sprint(limit))
		awaitReady(t, s)
		return s
	}
	survivor, killedNode, edge := start("heir", seed, limit), start("doomed", freeAddr(t), 6*limit), start("edge", freeAddr(t), limit)
	poll.Until(t, "the edge to be cordoned, so that it inherits nothing", func() bool {
		answer, err := http.Post(edge.admin+"/v1/nodes/edge/cordon", "", nil)
		return err == nil && answer.Body.Close() == nil && answer.StatusCode < http.StatusMultipleChoices
	})
	poll.Until(t, "the partitions to spread", func() bool { return killedNode.metric(t, "weft_cluster_owned_partitions") > partitions/4 })

	clients, acked := map[string]*wsClient{}, map[string]float64{}
	text := strings.Repeat("x", 64<<10)
	for i := 0; len(clients) < rooms; i++ {
		name := fmt.Sprint("room", i)
		c := join(t, edge, name, "writer")
		c.mustPatch(t, "first", `[{"k/A":{"_exists":true}}]`)
		if roomInfo(t, edge, name).Owner != "doomed" {
			c.leave()
			continue
		}
		clients[name] = c
	}
	for k := range roomMiB {
		page := make([]string, 16)
		for n := range page {
			page[n] = fmt.Sprintf(`"k%d-%d/A":{"_exists":true,"t":"%s"}`, k, n, text)
		}
		id := fmt.Sprint("m", k)
		message := fmt.Sprintf(`{"type":"patch","messageId":%q,"documentPatches":[{%s}]}`, id, strings.Join(page, ","))
		for _, c := range clients {
			c.send(message)
		}
		for name, c := range clients {
			acked[name], _ = c.mustSeeWhere(t, "an ack", func(f frame) bool { return f.value["messageId"] == id }).value["timestamp"].(float64)
		}
	}
	killedNode.Kill()
	for _, c := range clients {
		c.send(`{"type":"patch","messageId":"last","documentPatches":[{"k/A":{"n":1}}]}`)
	}
	poll.Until(t, "the takeover", func() bool {
		return survivor.metric(t, "weft_cluster_owned_partitions")+edge.metric(t, "weft_cluster_owned_partitions") == partitions
	})
	stop := sync.OnceFunc(bystander(t, survivor))
	defer stop()
	for waiting := slices.Collect(maps.Values(clients)); len(waiting) > 0; {
		before := len(waiting)
		poll.Until(t, "another room to acknowledge its last edit, or be closed", func() bool {
			waiting = slices.DeleteFunc(waiting, func(c *wsClient) bool {
				frames, end := c.take()
				return end != nil || slices.ContainsFunc(frames, func(f frame) bool { return f.value["messageId"] == "last" })
			})
			return len(waiting) < before
		})
	}
	var closed []string
	for name, c := range clients {
		if _, end := c.take(); end != nil {
			closed = append(closed, name)
			if end.Code != wire.CodeTryLater {
				t.Errorf("%s was closed with %v", name, end)
			}
		}
	}
	t.Logf("the takeover closed %d of %d rooms; peak memory %d MiB", len(closed), rooms, peak(t, survivor)>>20)
	if len(closed) == 0 || len(closed) == rooms {
		t.Fatal("some rooms should be closed, and some should stay open")
	}

	refused := func(what string, try func(room string) bool) {
		names := make(chan string, rooms)
		var all sync.WaitGroup
		for name := range clients {
			all.Go(func() {
				if !try(name) {
					names <- name
				}
			})
		}
		all.Wait()
		t.Logf("%d of %d %s were refused", len(names), rooms, what)
		if len(names) == 0 || len(names) == rooms {
			t.Errorf("some %s should be refused, and some should succeed", what)
		}
	}
	read := func(room string) bool { return callRooms(t, edge, "GET", room+"/document", io.Discard) }
	refused("reads", read)
	refused("joins", func(room string) bool {
		c, err := dial(edge.url(room, "reader", token(room, false, waitTimeout)))
		if err != nil {
			return false
		}
		defer c.drop()
		joined, _ := c.await(func(frames []frame) bool { return len(frames) > 0 })
		return joined
	})
	stop()
	expectPeak(t, survivor, limit*3/2)
	expectPeak(t, edge, limit*3/2)

	// The edits of the rooms that did not fit have waited in the log.
	addedNode := start("relief", freeAddr(t), 6*limit)
	survivor.Stop(waitTimeout)
	poll.Until(t, "a node with memory to own all rooms", func() bool { return addedNode.metric(t, "weft_cluster_owned_partitions") == partitions })
	for name := range clients {
		if got := roomInfo(t, edge, name).Timestamp; got != acked[name]+1 {
			t.Errorf("%s has timestamp %v, want %v", name, got, acked[name]+1)
		}
	}
}
