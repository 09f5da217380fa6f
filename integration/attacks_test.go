package integration

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/weftsync/weft/internal/testutil/poll"
	"github.com/weftsync/weft/internal/wire/canvas"
)

// TestAttacks sends input that is cheap for the client and could be costly for the server. Memory
// must stay bounded, and the attacked room, other rooms and the admin endpoints must keep answering.
func TestAttacks(t *testing.T) {
	for _, c := range []struct {
		name    string
		run     func(*testing.T, *attacker)
		cluster bool
		args    []string
		prepare func(t *testing.T, dir string)
	}{
		{name: "zero-filled deltas", run: zeroFilledDeltas(132)},
		{name: "zero-filled deltas as presence", run: zeroFilledPresence},
		{name: "overlapping runs", run: overlappingRuns},
		{name: "zero-filled deltas in a cluster", run: zeroFilledDeltas(60), cluster: true},
		{name: "large read-only patches in a cluster", run: readOnlyValues(16 << 20), cluster: true},
		{name: "read-only patches just below their limit in a cluster", run: readOnlyValues(900 << 10), cluster: true},
		{name: "read-only patches with long keys in a cluster", run: readOnlyKeys, cluster: true},
		{name: "short patches to many rooms in a cluster", run: shortPatchesToManyRooms, cluster: true},
		{name: "edits and reconnects on a wide component", run: wideComponent},
		{name: "tiny edits to large rooms", run: tinyEditsToLargeRooms, prepare: fourLargeRooms},
		{name: "many tombstones", run: manyTombstones, args: []string{"--tombstone-ttl", "1s"}},
	} {
		t.Run(c.name, func(t *testing.T) {
			a := &attacker{t: t}
			args := append([]string{"--memory-limit", memoryLimit, "--save-interval", bound("2s", "500ms")}, c.args...)
			if c.cluster {
				a.startCluster(args...)
			} else {
				dir := t.TempDir()
				if c.prepare != nil {
					c.prepare(t, dir)
				}
				s := startWeft(t, dir, args...)
				t.Cleanup(s.Kill) // skip the final save
				a.nodes = &nodes{all: []*server{s}, data: dir}
			}
			var stops []func()
			for _, s := range a.all {
				// A short run has so few acks that its p99 is its worst.
				stops = append(stops, bystanderWithin(t, s, bound(targetP99, stalled), bound(time.Second, stalled)))
			}
			c.run(t, a)
			for i, s := range a.all {
				stops[i]()
				expectPeak(t, s, maxMemory)
			}
			expectWithin(t, ownRoomWorst, a.slowest, bound(2*time.Second, stalled))
		})
	}
}

// zeroFilled is the format of a short component that asks for an array of a million zeros.
const zeroFilled = `"k%d/A":{"_exists":true,"f":{"__buf":1,"len":1000000,"runs":[]}}`

func expectNoAmplification(t *testing.T, a *attacker, sent int) {
	t.Helper()
	if got := a.joinSize(); got > 64*sent {
		t.Fatalf("%d bytes of messages caused a join of %d bytes", sent, got)
	}
}

func zeroFilledDeltas(count int) func(*testing.T, *attacker) {
	return func(t *testing.T, a *attacker) {
		sustain(func() {
			sent := 0
			for i := range count {
				c, err := a.dial(attacked, fmt.Sprint("c", i), true)
				if err != nil {
					t.Fatal(err)
				}
				message := patchOf(numbered(zeroFilled, i, 1))
				sent += len(message)
				_, _ = a.ask(c, message, "ack") // a refusal is fine
				c.CloseNow()
			}
			expectNoAmplification(t, a, sent)
		})
	}
}

func zeroFilledPresence(t *testing.T, a *attacker) {
	// Five arrays of this length stay below the limit on one client's presence.
	format := strings.Replace(zeroFilled, "1000000", "300000", 1)
	sustain(func() {
		sent := 0
		for i := range 25 {
			c, _ := a.join(fmt.Sprint("c", i))
			defer c.CloseNow() // presence lasts as long as its socket
			for j := range 5 {
				message := `{"type":"patch","messageId":"m","ephemeralPatches":[{` + numbered(format, 5*i+j, 1) + `}]}`
				sent += len(message)
				_ = c.Send(t.Context(), message) // a refusal is fine
			}
			_, _ = a.ask(c, barrier, "version-mismatch")
		}
		expectNoAmplification(t, a, sent)
	})
}

// Every run rewrites the small element next to a large one, which must not be copied each time.
func overlappingRuns(_ *testing.T, a *attacker) {
	round := 0
	sustain(func() {
		round++
		c, _ := a.join(fmt.Sprint("c", round)) // a new client has a new byte allowance
		defer c.CloseNow()
		for _, size := range []struct{ text, runs int }{{1_000_000, 20_000}, {8_000_000, 200_000}} {
			a.mustRequest(c, patchOf(`"k/A":{"_exists":true,"f":[0,"`+strings.Repeat("x", size.text)+`"]}`), "ack")
			a.mustRequest(c, patchOf(`"k/A":{"f":{"__buf":1,"len":2,"runs":[`+strings.Repeat("[0,[1]],", size.runs)+`[0,[1]]]}}`), "ack")
		}
	})
}

func readOnlyValues(size int) func(*testing.T, *attacker) {
	return func(t *testing.T, a *attacker) {
		if sendAsReaders(t, a, patchOf(`"k/A":{"_exists":true,"t":"`+strings.Repeat("x", size)+`"}`)) >= 16<<20 {
			t.Error("read-only patches reached Redis")
		}
	}
}

// Keys are not stripped, since the correction needs them. Only fair shares protect the bystander.
func readOnlyKeys(t *testing.T, a *attacker) {
	sendAsReaders(t, a, patchOf(`"`+strings.Repeat("k", 900<<10)+`/A":{"_exists":true}`))
}

// sendAsReaders has six read-only clients repeat a message. It returns the bytes that Redis received.
func sendAsReaders(t *testing.T, a *attacker, message string) int {
	before := a.redisInput()
	var readers sync.WaitGroup
	for i := range 6 {
		readers.Go(func() {
			sustain(func() {
				c, err := a.dial(attacked, fmt.Sprint("reader", i), false)
				if err != nil {
					t.Error(err)
					return
				}
				defer c.CloseNow()
				if _, err := a.ask(c, canvas.Hello, "synced"); err == nil {
					_, _ = a.ask(c, message, "ack") // a refusal is fine
				}
			})
		})
	}
	readers.Wait()
	got := a.redisInput() - before
	record(t, remarks, fmt.Sprintf("Redis received %d KiB", got>>10))
	return got
}

// Every flooded room keeps a partition busy, and the bystander must not wait for all of them.
func shortPatchesToManyRooms(t *testing.T, a *attacker) {
	fields := numbered(`"%d":1`, 0, 120)
	ctx, cancel := context.WithTimeout(t.Context(), waitTimeout)
	defer cancel()
	var writers sync.WaitGroup
	for i := range 50 {
		c, err := a.dial(fmt.Sprint("flooded", i), "writer", true)
		if err != nil {
			t.Fatal(err)
		}
		defer c.CloseNow()
		writers.Go(func() {
			key := 0
			sustain(func() {
				for range 50 {
					key++
					_ = c.Send(t.Context(), patchOf(fmt.Sprintf(`"%d":{"_exists":true,%s}`, key, fields))) // a refusal is fine
				}
				_ = c.Send(t.Context(), barrier)
				_, _ = c.DiscardUntil(ctx, "version-mismatch") // not timed: it waits for all the floods
			})
		})
	}
	writers.Wait()
}

// Each unread join pins a version of the component. The versions must share their unchanged fields.
func wideComponent(t *testing.T, a *attacker) {
	c, _ := a.join("writer")
	a.mustRequest(c, patchOf(`"k/A":{"_exists":true,`+numbered(`"f%d":1`, 0, 300_000)+`}`), "ack")
	var frames []string
	for i := range 40 {
		frames = append(frames, patchOf(fmt.Sprintf(`"k/A":{"f%d":2}`, i)), canvas.Hello)
	}
	before := peak(t, a.all[0])
	rawDial(t, a.url(attacked, "deaf", token(attacked, true, time.Hour)), frames...).upgraded(t)
	for range 40 {
		a.mustRequest(c, barrier, "version-mismatch")
	}
	sustain(func() { a.mustRequest(c, patchOf(`"k/A":{"f0":3}`), "ack") })
	if grown := peak(t, a.all[0]) - before; grown > 150<<20 {
		t.Errorf("40 versions of the component took %d MiB", grown>>20)
	}
}

func fourLargeRooms(t *testing.T, dir string) {
	largeRoom(t, dir, "large0", bound(240, 40))
	for i := 1; i < 4; i++ {
		if err := os.Link(filepath.Join(dir, "large0.json"), filepath.Join(dir, fmt.Sprintf("large%d.json", i))); err != nil {
			t.Fatal(err)
		}
	}
}

// Saves of large rooms must not hold up the save of a small one.
func tinyEditsToLargeRooms(t *testing.T, a *attacker) {
	small, _ := a.join("small")
	var large []*canvas.Conn
	for i := range 4 {
		c, err := a.dial(fmt.Sprint("large", i), "c", true)
		if no, ok := errors.AsType[*canvas.Refusal](err); ok && no.Status == http.StatusServiceUnavailable && i > 0 {
			continue // at full size, they do not all fit into memory
		}
		if err != nil {
			t.Fatal(err)
		}
		large = append(large, c)
	}
	var slowest time.Duration
	var edited time.Time
	edit := func(c *canvas.Conn) (value []byte) {
		value = fmt.Append(nil, time.Now().UnixMicro())
		a.mustRequest(c, patchOf(fmt.Sprintf(`"tiny/A":{"_exists":true,"n":%s}`, value)), "ack")
		return value
	}
	sustain(func() {
		value, began := edit(small), time.Now()
		poll.Until(t, "the small room to be saved", func() bool {
			if time.Since(edited) >= 500*time.Millisecond {
				edited = time.Now()
				for _, c := range large {
					edit(c)
				}
			}
			return bytes.Contains(roomFile(t, a.data, attacked), value)
		})
		slowest = max(slowest, time.Since(began))
	})
	record(t, remarks, fmt.Sprintf("%d of 4 large rooms admitted, the small room saved within %v", len(large), slowest.Round(time.Millisecond)))
	if limit := bound(4*time.Second, stalled); slowest > limit { // twice the save interval
		t.Errorf("the small room was saved after %v, want at most %v", slowest, limit)
	}
}

func manyTombstones(t *testing.T, a *attacker) {
	const batch = 25_000
	c, _ := a.join("writer")
	for _, format := range []string{`"k%d/A":{"_exists":true}`, `"k%d/A":{"_exists":false}`} {
		for first := 0; first < bound(600_000, 200_000); first += batch {
			a.mustRequest(c, patchOf(numbered(format, first, batch)), "ack")
		}
	}
	size := 0
	poll.Until(t, "a join without the expired tombstones", func() bool {
		size = a.joinSize()
		return size < 1<<10
	})
	record(t, remarks, fmt.Sprintf("a later join takes %d bytes", size))
}
