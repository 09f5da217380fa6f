//go:build platform

package platform

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/weftsync/weft/integration/local"
	"github.com/weftsync/weft/internal/flow"
	"github.com/weftsync/weft/internal/testutil/poll"
	"github.com/weftsync/weft/internal/testutil/program"
	"github.com/weftsync/weft/internal/wire/canvas"
)

const (
	// container is the memory that the kernel allows a node. The node finds it out, and takes three quarters.
	container  = 96 << 20
	partitions = 271
)

// Three nodes hold more boards than one has memory for, and two of them are killed.
func TestLastNodeStaysWithinItsMemory(t *testing.T) {
	weft, err := program.Weft(t.TempDir())
	must(t, err)
	program.Need(t, "redis-server")
	var launchers [6][]string
	for n := range launchers {
		launchers[n] = limitMemory(t, container)
	}
	cluster, err := local.Start(t.Context(), local.Config{
		Weft: weft, Dir: t.TempDir(), Nodes: 1, Spares: len(launchers), Args: []string{"--dev", "--room-idle-timeout", "1s"},
	})
	must(t, err)
	t.Cleanup(cluster.Close)
	rooms := createBoards(t, cluster.Nodes[0])
	cluster.Nodes[0].Stop()

	nodes, last := cluster.Spares, cluster.Spares[0]
	var balancer atomic.Pointer[[]*local.Node]
	start := func(more ...int) {
		for _, n := range more {
			nodes[n].Launcher = launchers[n]
			must(t, nodes[n].Start(t.Context()))
		}
	}
	mustRun := func() {
		select {
		case <-last.Exited():
			t.Fatalf("the last node was killed:\n%s", last.Log.Tail(20))
		default:
		}
	}
	await := func(what string, holds func() bool) {
		t.Helper()
		poll.Within(t, 2*poll.Timeout, what, func() bool {
			mustRun()
			return holds()
		})
	}
	start(0, 1, 2)
	balancer.Store(new(nodes[:3]))
	await("three empty nodes to share the partitions", func() bool {
		lacksShare := func(n *local.Node) bool { return metric(t, "weft_cluster_owned_partitions", n) < partitions/5 }
		return !slices.ContainsFunc(nodes[:3], lacksShare) && metric(t, "weft_rooms", nodes[:3]...) == 0
	})

	ctx, closePages := context.WithCancel(t.Context())
	var running sync.WaitGroup
	defer running.Wait()
	defer closePages()
	var pages []*page
	for documentBytes(t, nodes[:3]...) < container {
		if len(pages) == len(rooms) {
			t.Fatalf("%d boards take only %.0f bytes", len(rooms), documentBytes(t, nodes[:3]...))
		}
		p := &page{room: rooms[len(pages)], turn: len(pages)}
		pages = append(pages, p)
		running.Go(func() { p.run(ctx, &balancer) })
		await("a page to get in", func() bool { return p.acks.Load() > 0 })
	}
	ownedBefore := map[*page]bool{}
	for _, p := range pages {
		var info struct{ Owner string }
		getJSON(t, last, p.room, &info)
		ownedBefore[p] = info.Owner == last.Name
	}
	staying := slices.DeleteFunc(slices.Clone(pages), func(p *page) bool {
		return !ownedBefore[p] || p.node.Load() != last
	})
	if len(staying) == 0 {
		t.Fatal("no page and its room are both on the last node")
	}
	for _, p := range staying {
		p.closes.Store(0)
	}

	balancer.Store(new(nodes[:1]))
	nodes[1].Kill()
	nodes[2].Kill()
	await("the takeover", func() bool { return metric(t, "weft_cluster_owned_partitions", last) == partitions })
	await("every page to edit or be refused", progress(pages, 2, func(p *page) int64 { return p.acks.Load() + p.refusals.Load() }))
	await("the last node's own pages to go on editing", progress(staying, 15, func(p *page) int64 { return p.acks.Load() }))
	served := slices.DeleteFunc(slices.Clone(pages), func(p *page) bool { return p.node.Load() == nil })
	inherited := slices.DeleteFunc(slices.Clone(served), func(p *page) bool { return ownedBefore[p] })
	t.Logf("the last node serves %d of %d pages, %d of them in rooms that it has inherited", len(served), len(pages), len(inherited))
	if len(inherited) < len(pages)/20 {
		t.Error("it should serve some of the dead nodes' rooms")
	}
	if len(served) < len(pages)/3 || len(served) == len(pages) {
		t.Error("it should serve a third of the pages or more, and refuse some")
	}
	await("the pages in inherited rooms to edit", progress(inherited, 2, func(p *page) int64 { return p.acks.Load() }))
	if slices.ContainsFunc(staying, func(p *page) bool { return p.closes.Load() > 0 }) {
		t.Error("an open room was closed to let others in")
	}
	const complaint = "no memory left for more rooms"
	doctor, _ := exec.Command(weft, "doctor", "--api-url", "http://"+last.Admin).CombinedOutput()
	if !strings.Contains(string(doctor), complaint) || !strings.Contains(last.Log.String(), complaint) {
		t.Errorf("the doctor and the log should say that memory is full:\n%s\n%s", doctor, last.Log.Tail(20))
	}

	start(3, 4, 5) // of only three nodes, the one with the most rooms would be full
	balancer.Store(&[]*local.Node{last, nodes[3], nodes[4], nodes[5]})
	await("all pages to be back", progress(pages, 3, func(p *page) int64 { return p.acks.Load() }))
	closePages()
	running.Wait()
	for _, p := range pages {
		var document struct{ State map[string]json.RawMessage }
		getJSON(t, nodes[3], p.room+"/document", &document)
		if n := slices.IndexFunc(p.acked, func(key string) bool { return document.State[key] == nil }); n >= 0 {
			t.Errorf("%s in %s was acknowledged and is lost", p.acked[n], p.room)
		}
		if p.wrongStatus != nil {
			t.Errorf("a page of %s was refused with %v", p.room, p.wrongStatus)
		}
	}
	mustRun()
}

// createBoards stores boards whose JSON alone would fill a container.
func createBoards(t *testing.T, n *local.Node) (rooms []string) {
	shapes := make([]string, 1728) // the components of a board with 500 shapes
	for i := range shapes {
		shapes[i] = fmt.Sprintf(`"%036d/block":{"_exists":true,"tag":"sticky-note","position":[%[1]d,%[1]d],"size":[200,200],"rotateZ":0,`+
			`"flip":[false,false],"rank":"a%[1]d","resizeMode":"default","parentId":null,"layerId":null}`, i)
	}
	board := `{"timestamp":1,"state":{` + strings.Join(shapes, ",") + "}}"
	for len(rooms)*len(board) < container {
		room := fmt.Sprint("board-", len(rooms))
		request, err := http.NewRequestWithContext(t.Context(), http.MethodPut, "http://"+n.Admin+"/v1/rooms/"+room, strings.NewReader(board))
		must(t, err)
		request.Header.Set("Content-Type", "application/json")
		answer, err := http.DefaultClient.Do(request)
		must(t, err)
		answer.Body.Close()
		if answer.StatusCode >= http.StatusMultipleChoices {
			t.Fatalf("creating %s: %s", room, answer.Status)
		}
		rooms = append(rooms, room)
	}
	return rooms
}

// metric adds up a metric of some nodes.
func metric(t *testing.T, name string, nodes ...*local.Node) (sum float64) {
	t.Helper()
	for _, n := range nodes {
		value, err := program.Metric(t.Context(), n.Admin, name)
		if err != nil {
			t.Fatalf("%v\n%s", err, n.Log.Tail(20))
		}
		sum += value
	}
	return sum
}

func documentBytes(t *testing.T, nodes ...*local.Node) float64 {
	return metric(t, `weft_memory_bytes{what="documents"}`, nodes...)
}

func getJSON(t *testing.T, n *local.Node, path string, into any) {
	t.Helper()
	status, body, err := program.Get(t.Context(), "http://"+n.Admin+"/v1/rooms/"+path)
	if err != nil || status != http.StatusOK {
		t.Fatalf("%s: %d %.200s %v", path, status, body, err)
	}
	must(t, json.Unmarshal([]byte(body), into))
}

// progress returns a function that reports whether every page's count has grown by n since this call.
func progress(pages []*page, n int64, count func(*page) int64) func() bool {
	goals := map[*page]int64{}
	for _, p := range pages {
		goals[p] = count(p) + n
	}
	return func() bool { return !slices.ContainsFunc(pages, func(p *page) bool { return count(p) < goals[p] }) }
}

// page adds a note to its room once a second, and reconnects by itself.
type page struct {
	room                   string
	node                   atomic.Pointer[local.Node] // nil while it is not in its room
	acks, refusals, closes atomic.Int64

	// owned by run
	turn        int
	sent        int
	acked       []string
	wrongStatus error
}

func (p *page) run(ctx context.Context, balancer *atomic.Pointer[[]*local.Node]) {
	for ; ctx.Err() == nil; p.turn++ {
		nodes := *balancer.Load()
		err := p.visit(ctx, nodes[p.turn%len(nodes)])
		if refusal, is := errors.AsType[*canvas.Refusal](err); is {
			p.refusals.Add(1)
			if refusal.Status != http.StatusServiceUnavailable {
				p.wrongStatus = refusal
			}
		}
		flow.Sleep(ctx, time.Second, nil)
	}
}

func (p *page) visit(ctx context.Context, n *local.Node) error {
	conn, err := canvas.Dial(ctx, canvas.URL("ws://"+n.Addr, p.room, "page", "token"))
	if err != nil {
		return err
	}
	defer func() {
		_ = conn.CloseNow()
		p.node.Store(nil)
		p.closes.Add(1)
	}()
	if err := conn.Send(ctx, canvas.Hello); err != nil {
		return err
	}
	if _, err := conn.DiscardUntil(ctx, "synced"); err != nil {
		return err
	}
	p.node.Store(n)
	for {
		p.sent++
		key := fmt.Sprintf("%d/Note", p.sent)
		if err := conn.Edit(ctx, key, fmt.Sprintf(`[{%q:{"_exists":true}}]`, key)); err != nil {
			return err
		}
		p.acked = append(p.acked, key)
		p.acks.Add(1)
		if !flow.Sleep(ctx, time.Second, nil) {
			return ctx.Err()
		}
	}
}
