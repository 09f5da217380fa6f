package integration

import (
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
)

var (
	seedFlag      = flag.Uint64("seed", 0, "play this one random sequence only (0: all of them)")
	sequencesFlag = flag.Int("sequences", 240, "how many random sequences to play")
	stepsFlag     = flag.Int("steps", 60, "how many steps a random sequence has")
	subjectFlag   = flag.String("subject", "weft", "what the published server is held against: weft, or published to check the tests")
)

// TestDifferential plays random sequences on the published server and on Weft, each in its own
// room, and compares every frame that every client receives. Two thirds of the way through, it
// stops both servers, compares their saved state, and restarts them.
//
// If Weft runs as three nodes, a room's clients are spread over them and the frames must still
// match: a frame with both document and presence patches is not split, and all clients see the same
// order.
func TestDifferential(t *testing.T) {
	var seeds []uint64
	for i := range *sequencesFlag {
		seeds = append(seeds, uint64(i+1))
	}
	if *seedFlag != 0 {
		seeds = []uint64{*seedFlag}
	}
	d := &serverPair{t: t, data: [2]string{t.TempDir(), newData(t)}}
	if *subjectFlag == "published" {
		d.data[1] = t.TempDir()
	}
	d.start()

	plays := make([]*play, len(seeds))
	sequences := make([][]step, len(seeds))
	failed := make([]bool, len(seeds))
	for i, seed := range seeds {
		plays[i] = d.newPlay(fmt.Sprintf("seed-%d", seed))
		sequences[i] = generate(seed, *stepsFlag)
	}
	t.Cleanup(func() {
		for _, p := range plays {
			p.drop()
		}
	})
	pause := *stepsFlag * 2 / 3
	var failures atomic.Int32
	stage := func(from, to int) {
		inParallel(len(plays), func(i int) {
			if failed[i] || failures.Load() >= 3 {
				return
			}
			diff := plays[i].run(sequences[i], from, to)
			if diff == nil {
				return
			}
			failed[i] = true
			if failures.Add(1) > 3 {
				return
			}
			t.Errorf("sequence of -seed %d, %v\n\n%s", seeds[i], diff, d.shrink(sequences[i], diff, from))
		})
	}

	stage(0, pause)
	if t.Failed() {
		return
	}
	d.stop(seeds)

	d.start()
	for i, p := range plays {
		p.restart(d.servers[0], d.servers[1])
		// The restart disconnected all clients, so the watcher must join first again.
		second := append([]step{sequences[i][0]}, sequences[i][pause:]...)
		// Finally, new clients request the whole document, one on each of three nodes.
		for slot := 1; slot <= 3; slot++ {
			second = append(second,
				step{Kind: stepLeave, Slot: slot},
				step{Kind: stepJoin, Slot: slot, Client: "last", Write: false, Path: "/", Frames: []string{
					`{"type":"reconnect","protocolVersion":2,"lastTimestamp":-1}`,
				}})
		}
		sequences[i] = append(sequences[i][:pause:pause], second...)
	}
	stage(pause, len(sequences[0]))
	d.stop(seeds)
}

// In memory, Weft counts a new room's timestamps from 1, so an empty room can be compared too.
func TestDifferentialInEmptyRooms(t *testing.T) {
	published := &nodes{all: []*server{startPublished(t, t.TempDir())}}
	weft := &nodes{all: []*server{launchWeftIn(t, "--store", "memory")}}
	awaitReady(t, weft.all[0])
	inParallel(*sequencesFlag/4, func(i int) {
		p := newPlay(fmt.Sprint("seed-", i+1), published, weft)
		defer p.drop()
		if diff := p.run(generate(uint64(i+1), *stepsFlag), 0, *stepsFlag/3); diff != nil {
			t.Errorf("sequence of seed %d, %v", i+1, diff)
		}
	})
}

// serverPair is a pair of servers, each with its own data.
type serverPair struct {
	t       *testing.T
	data    [2]string
	servers [2]*nodes

	shrinkOnce sync.Once
	rooms      atomic.Int32
}

func (d *serverPair) start() {
	published := func(dir string) *nodes { return &nodes{all: []*server{startPublished(d.t, dir)}, data: dir} }
	d.servers[0] = published(d.data[0])
	switch *subjectFlag {
	case "weft":
		d.servers[1] = startNodes(d.t, d.data[1])
	case "published":
		d.servers[1] = published(d.data[1])
	default:
		d.t.Fatalf("-subject is weft or published, not %q", *subjectFlag)
	}
}

// newPlay begins a play in a room that has had one empty change. Weft takes its timestamp from the clock, and the
// published server gets a file with the same one.
func (d *serverPair) newPlay(room string) *play {
	p := newPlay(room, d.servers[0], d.servers[1])
	if *subjectFlag != "weft" {
		return p
	}
	var first struct{ Timestamp float64 }
	address := d.servers[1].all[0].admin + "/v1/rooms/" + room
	err := errors.Join(call(d.t, http.MethodPut, address, "", new(any)), call(d.t, http.MethodPatch, address+"/document", `{"documentPatches":[{}]}`, &first))
	file := fmt.Appendf(nil, `{"timestamp":%.0f,"state":{},"timestamps":{}}`, first.Timestamp)
	if err := errors.Join(err, os.WriteFile(filepath.Join(d.data[0], room+".json"), file, 0o600)); err != nil {
		d.t.Fatal(err)
	}
	p.first, p.ts = first.Timestamp, first.Timestamp
	return p
}

// call makes a request to the HTTP API, and decodes its answer.
func call(t *testing.T, method, url, body string, answer any) error {
	r, err := http.NewRequestWithContext(t.Context(), method, url, strings.NewReader(body))
	if err != nil {
		return err
	}
	r.Header.Set("Content-Type", "application/json")
	response, err := http.DefaultClient.Do(r)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	if response.StatusCode >= http.StatusMultipleChoices {
		return fmt.Errorf("%s %s: %s", method, url, response.Status)
	}
	return json.NewDecoder(response.Body).Decode(answer)
}

// stop stops both servers and compares their saved state. Saving a room that was never written is
// optional.
func (d *serverPair) stop(seeds []uint64) {
	d.servers[0].stop(d.t)
	if sharedRedis != "" && *subjectFlag == "weft" {
		for i, s := range d.servers[1].all {
			if s.metric(d.t, "weft_cluster_emitted_total")+s.metric(d.t, "weft_cluster_linked_total") == 0 {
				d.t.Errorf("node %d sent nothing to the others: the rooms were not shared", i+1)
			}
		}
	}
	d.servers[1].stop(d.t)
	d.compareSaved(seeds)
}

// compareSaved compares the saved rooms. A stopping node leaves unsaved changes to the other nodes,
// since they are in the log. The last node saves everything.
func (d *serverPair) compareSaved(seeds []uint64) {
	for _, seed := range seeds {
		room := fmt.Sprintf("seed-%d", seed)
		if a, b := d.saved(0, room), d.saved(1, room); !sameJS(a, b) {
			d.t.Errorf("sequence of -seed %d: what is saved differs\n%s: %s\n%s: %s", seed,
				d.servers[0].name(), compact(a), d.servers[1].name(), compact(b))
			return
		}
	}
}

func (d *serverPair) saved(i int, room string) any {
	text := d.servers[i].saved(d.t, room)
	if text == nil {
		text = []byte(`{"timestamp":0,"state":{},"timestamps":{}}`)
	}
	v, err := parseJS(text)
	if err != nil {
		d.t.Fatalf("the file of room %s is unreadable: %v\n%s", room, err, text)
	}
	delete(v.(map[string]any), "forgotten")                                                                        // the timestamps before the first one
	if record, _ := v.(map[string]any)["record"].(map[string]any); len(record) == 1 && record["created"] == true { // by newPlay
		delete(v.(map[string]any), "record")
	}
	return v
}

// shrink drops steps as long as the rest still produce a difference in a fresh room. Only the first
// failure is worth shrinking, and only a failure before the restart can be reproduced in a fresh
// room.
func (d *serverPair) shrink(steps []step, found *difference, from int) (report string) {
	report = "(not cut down)"
	if from > 0 {
		return report
	}
	d.shrinkOnce.Do(func() {
		kept := append([]step(nil), steps[:found.at+1]...)
		fails := func(steps []step) *difference {
			p := d.newPlay(fmt.Sprintf("shrink-%d", d.rooms.Add(1)))
			defer p.drop()
			return p.run(steps, 0, len(steps))
		}
		last := found
		for size := max(len(kept)/4, 1); size > 0; size /= 2 {
			for at := len(kept) - 1 - size; at >= 1; at -= size {
				if at >= len(kept)-1 || d.rooms.Load() > 300 {
					continue
				}
				fewer := append(append([]step(nil), kept[:at]...), kept[min(at+size, len(kept)):]...)
				if diff := fails(fewer); diff != nil {
					kept, last = fewer[:diff.at+1], diff
				}
			}
		}
		var b strings.Builder
		b.WriteString("cut down to:\n")
		for _, s := range kept {
			fmt.Fprintf(&b, "  %v\n", s)
		}
		fmt.Fprintf(&b, "which ends in %v", last)
		report = b.String()
	})
	return report
}

// inParallel runs do(0) … do(n-1), a bounded number of them at a time.
func inParallel(n int, do func(i int)) {
	var wg sync.WaitGroup
	var next atomic.Int64
	for range min(n, 12) {
		wg.Go(func() {
			for {
				i := int(next.Add(1)) - 1
				if i >= n {
					return
				}
				do(i)
			}
		})
	}
	wg.Wait()
}
