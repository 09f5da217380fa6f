package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/weftsync/weft/integration/local"
	"github.com/weftsync/weft/internal/canvas"
	"github.com/weftsync/weft/internal/program"
)

// The load is that of benchcluster's deliveries.
const (
	editedRooms    = 50
	clientsPerRoom = 6
	sendEvery      = 200 * time.Millisecond
)

// crowd is what the clients share.
type crowd struct {
	began    time.Time
	pointing atomic.Bool // they send presence instead of edits

	mu        sync.Mutex
	acks      []time.Duration
	delivered int
}

// take returns the waits for an ack and the number of delivered edits since it was last called.
func (c *crowd) take() (acks []time.Duration, delivered int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	acks, delivered, c.acks, c.delivered = c.acks, c.delivered, nil, 0
	return acks, delivered
}

// send changes one component at a fixed rate. The message's id is the time at which it is sent.
func (c *crowd) send(ctx context.Context, conn *canvas.Conn, client string) error {
	time.Sleep(rand.N(sendEvery))
	ticker := time.NewTicker(sendEvery)
	defer ticker.Stop()
	for n := 0; ; n++ {
		<-ticker.C
		kind := "documentPatches"
		if c.pointing.Load() {
			kind = "ephemeralPatches"
		}
		text := fmt.Sprintf(`{"type":"patch","messageId":"%d",%q:[{"%s/block":{"_exists":true,"position":[%d,%d]}}]}`, time.Since(c.began), kind, client, n, rand.N(1000))
		if err := conn.Send(ctx, text); err != nil {
			return err
		}
	}
}

func (c *crowd) receive(ctx context.Context, conn *canvas.Conn) error {
	for {
		_, text, err := conn.Read(ctx)
		if err != nil {
			return err
		}
		now := time.Since(c.began)
		var ack struct {
			Sent time.Duration `json:"messageId,string"`
		}
		isAck := bytes.HasPrefix(text, []byte(`{"type":"ack"`)) && json.Unmarshal(text, &ack) == nil
		c.mu.Lock()
		if isAck {
			c.acks = append(c.acks, now-ack.Sent)
		} else if bytes.Contains(text, []byte(`"documentPatches"`)) {
			c.delivered++
		}
		c.mu.Unlock()
	}
}

// edits measures rooms that are being edited, and then the same rooms while only cursors move.
func (s *site) edits(ctx context.Context) ([]figure, error) {
	ctx, stop := context.WithCancel(ctx)
	clients, ctx := errgroup.WithContext(ctx)
	defer func() {
		stop()
		_ = clients.Wait() // an early error has ended ctx, and is its cause
	}()
	c := &crowd{began: time.Now()}
	var conns []*canvas.Conn
	for n := range editedRooms * clientsPerRoom {
		conn, err := s.join(ctx, n, roomName(n/clientsPerRoom), fmt.Sprint("c", n))
		if err != nil {
			return nil, err
		}
		defer conn.CloseNow()
		conns = append(conns, conn)
		clients.Go(func() error { return c.receive(ctx, conn) })
	}
	for n, conn := range conns {
		clients.Go(func() error { return c.send(ctx, conn, fmt.Sprint("c", n)) })
	}
	pass := func(d time.Duration) {
		select {
		case <-ctx.Done():
		case <-time.After(d):
		}
	}

	s.bucket.record(s.delay)
	pass(s.interval + time.Second) // every room has had its first write
	c.take()
	s.bucket.record(s.delay)
	before := s.cpu()
	pass(s.duration)
	cpu, editing := s.cpu()-before, s.bucket.record(s.delay)
	acks, delivered := c.take()
	if ctx.Err() != nil {
		return nil, context.Cause(ctx)
	}
	if len(acks) == 0 || delivered == 0 {
		return nil, errors.New("no edit was acknowledged or delivered")
	}
	const near = "a ratio of at most 1.15"
	figures := []figure{
		number("CPU of nodes and Redis per delivery", near, "%.0f µs", float64(cpu.Microseconds())/float64(delivered)),
		percentile("ack, p50", "", acks, 50),
		percentile("ack, p99", near, acks, 99),
	}
	if s.s3 == nil {
		return figures, nil
	}

	c.pointing.Store(true)
	if err := await(ctx, "the last edits to be archived", time.Second, func() bool { return s.allArchived(ctx) }); err != nil {
		return nil, err
	}
	s.bucket.record(s.delay)
	pass(s.interval + time.Second)
	idle := s.bucket.record(0)
	turns := editedRooms * s.duration.Seconds() / s.interval.Seconds()
	return append(figures,
		number("PUTs per edited room and interval", "1, amortised", "%.2f", editing.count("put")/turns),
		number("other requests per edited room and interval", "", "%.2f", (float64(len(editing))-editing.count("put"))/turns),
		number(fmt.Sprintf("requests in an interval while cursors move in %d rooms", editedRooms), "none", "%.0f", float64(len(idle))),
	), context.Cause(ctx)
}

func (s *site) cpu() (sum time.Duration) {
	for _, p := range s.cluster.Programs() {
		sum += local.CPUTime(p.PID())
	}
	return sum
}

func (s *site) allArchived(ctx context.Context) bool {
	for _, n := range s.cluster.Nodes {
		if pending, err := program.Metric(ctx, n.Admin, "weft_archive_pending_rooms"); err != nil || pending > 0 {
			return false
		}
	}
	return true
}
