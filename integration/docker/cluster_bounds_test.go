package docker

import (
	"fmt"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/weftsync/weft/cluster"
	"github.com/weftsync/weft/internal/testutil/poll"
)

// Every queue is bounded, and hitting a bound loses no edits: reading stops, or sockets close and
// their clients reconnect.
func TestClusterBounds(t *testing.T) {
	t.Parallel()
	runOnSharedRedis(t, map[string]func(*nodes){
		"LargeMessageAmongSmallOnes": testLargeMessageAmongSmallOnes,
		"UnreadStream":               testUnreadStream,
	})
}

// While Redis is down, a session stops reading at its bound and loses nothing.
func TestClusterReadingStopsWhileRedisIsDown(t *testing.T) {
	t.Parallel()
	server := startRedis(t)
	c := newNodes(t, server)
	a := c.join("a", func(config *cluster.Config) { config.MaxSessionBytes = 100 << 10 })
	p := c.enter(a, "room", "p")
	server.Pause(t)
	const edits = 200
	var received atomic.Int64
	done := make(chan struct{})
	go func() {
		defer close(done)
		long := strings.Repeat("x", 1000)
		for i := range edits {
			p.say(fmt.Sprintf(`{"type":"patch","messageId":"m%d","documentPatches":[{"k%d":{"_exists":true,"x":%q}}]}`, i, i, long))
			received.Add(1)
		}
	}()
	poll.Until(t, "the session to reach its bound, and the lease to lapse", func() bool {
		s := a.Stats()
		return s.BufferedBytes > 90<<10 && !s.LeaseValid
	})
	time.Sleep(3 * time.Second) // the outage goes on until the append in flight has timed out
	if got := a.Stats().BufferedBytes; got > 110<<10 || received.Load() == edits {
		t.Errorf("%d bytes are queued, of %d messages", got, received.Load())
	}
	if n := p.count(`"ack"`); n > 0 {
		t.Errorf("%d acks without Redis", n)
	}
	server.Unpause(t)
	<-done
	p.gets(fmt.Sprintf(`"ack","messageId":"m%d"`, edits-1))
	first := p.ackOf("m0")
	for i := range edits {
		if n := p.count(fmt.Sprintf(`"ack","messageId":"m%d","timestamp":%d}`, i, first+int64(i))); n != 1 {
			t.Errorf("m%d was acknowledged %d times", i, n)
		}
	}
	p.isOpen()
	if got := len(c.document(a, "room")); got != edits {
		t.Errorf("%d keys of %d", got, edits)
	}
}

// A message close to the log's size limit is appended even while others write continuously.
func testLargeMessageAmongSmallOnes(c *nodes) {
	bound := func(config *cluster.Config) { config.MaxLogBytes = 1 << 20 }
	a := c.join("a", bound)
	b := c.join("b", bound)
	c.settle(a, b)
	small := c.enter(a, "room", "small")
	large := c.enter(b, "room", "large")
	stop := make(chan struct{})
	var busy sync.WaitGroup
	busy.Go(func() {
		for i := 0; ; i++ {
			select {
			case <-stop:
				return
			case <-time.After(time.Millisecond):
				small.draw(fmt.Sprint("s", i))
			}
		}
	})
	defer busy.Wait()
	defer close(stop)
	small.gets(`"messageId":"s20"`)
	large.say(fmt.Sprintf(`{"type":"patch","messageId":"large","documentPatches":[{"large":{"_exists":true,"x":%q}}]}`, strings.Repeat("x", 1<<20)))
	large.gets(`"messageId":"large"`)
}

// A node that does not read its stream loses outputs and detects the loss. Its sockets close with
// 1013, and reconnecting clients get everything.
func testUnreadStream(c *nodes) {
	bound := func(config *cluster.Config) { config.MaxOutBytes = 200 << 10 }
	a, b, roomID := c.pair(bound)
	reader, writer, resume := c.stallStream(a, b, roomID)
	long := strings.Repeat("x", 1000)
	for i := range 3000 {
		writer.say(fmt.Sprintf(`{"type":"patch","messageId":"m%d","documentPatches":[{"k%d":{"_exists":true,"x":%q}}]}`, i, i, long))
	}
	writer.gets(`"messageId":"m2999"`) // unaffected by the stalled node
	poll.Until(c, "all outputs to be in the stream or trimmed", func() bool {
		meta, err := c.db.HMGet(c.Context(), c.key("n:{%s}:meta", b.Stats().Node), "put").Result()
		put, _ := strconv.Atoi(fmt.Sprint(meta[0]))
		return err == nil && put > 3_000_000
	})
	// One entry is always admitted regardless of its size, which is at most 1 MiB.
	memory, err := c.db.MemoryUsage(c.Context(), c.key("n:{%s}:out", b.Stats().Node)).Result()
	if err != nil || memory > 1400<<10 {
		c.Errorf("the stream takes %d bytes, %v", memory, err)
	}
	resume()
	reader.isClosed(1013)
	writer.isOpen()
	if got := len(c.document(b, roomID)); got != 3000 {
		c.Errorf("%d keys of 3000", got)
	}
}
