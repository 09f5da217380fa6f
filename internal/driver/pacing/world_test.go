package pacing

import (
	"context"
	"encoding/json"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/weftsync/weft/internal/driver"
	"github.com/weftsync/weft/internal/flow"
	"github.com/weftsync/weft/internal/observe/overload"
	"github.com/weftsync/weft/internal/testutil/testrand"
	"github.com/weftsync/weft/internal/wire"
)

const ms = time.Millisecond

// world simulates the whole feedback loop in virtual time: pages move their cursors through real pacers, a model of a
// node and its Redis works on the moves, and a real gauge watches that model.
type world struct {
	load  overload.Gauge
	tasks sync.WaitGroup
	ctx   context.Context
	end   context.CancelFunc

	mu        sync.Mutex
	pages     []*page
	cost      time.Duration // of the node's CPU for one move, and for one round trip to Redis
	busyTill  time.Time     // the node has work until then
	distance  time.Duration // to Redis and back
	redisFree func(time.Time) time.Time
	unsent    []func() // the acks of the moves that wait for a round trip
	log       strings.Builder
}

// page is a client with its session. Unless it rests, its user moves the cursor all the time.
type page struct {
	Socket
	*world
	pacer *Pacer
	room  *driver.Cursors
	id    string
	obeys bool

	// The world's mu guards these.
	rests   bool
	pace    time.Duration
	passed  []time.Time // when its moves reached the room
	unacked []time.Time
}

// newWorld has rooms of equal size, in which every other page obeys the pace.
func newWorld(ctx context.Context, rooms, size int, cost, distance time.Duration) *world {
	w := &world{cost: cost, distance: distance, redisFree: func(t time.Time) time.Time { return t }}
	w.ctx, w.end = context.WithCancel(ctx)
	w.load.Probe = w.backlog
	for range rooms {
		room := new(driver.Cursors)
		for n := range size {
			p := &page{world: w, room: room, id: string(rune('a' + n)), obeys: n%2 == 0, pace: quickest}
			p.pacer = &Pacer{Socket: p, Load: &w.load, Tasks: &w.tasks}
			w.pages = append(w.pages, p)
		}
	}
	for _, p := range w.pages {
		w.tasks.Go(p.move)
	}
	w.tasks.Go(w.appendMoves)
	w.tasks.Go(func() { w.load.Watch(w.ctx, slog.New(slog.NewTextHandler(w, nil))) })
	return w
}

// stallOften gives the node other work every few seconds, as when it saves full boards or collects their garbage.
func (w *world) stallOften() {
	w.tasks.Go(func() {
		for n := time.Duration(0); flow.Sleep(w.ctx, (2+n%4)*time.Second, nil); n++ {
			w.stall(maxStall / (1 + n%3))
		}
	})
}

const maxStall = 200 * ms

func (w *world) stall(d time.Duration) {
	w.locked(func() { w.workLocked(d) })
}

func (w *world) workLocked(d time.Duration) {
	w.busyTill = time.Now().Add(max(0, time.Until(w.busyTill)) + d)
}

func (w *world) close() {
	w.end()
	w.tasks.Wait()
}

func (w *world) locked(f func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	f()
}

func (w *world) Write(line []byte) (n int, err error) {
	w.locked(func() { n, err = w.log.Write(line) })
	return n, err
}

func (w *world) logged(text string) (times int) {
	w.locked(func() { times = strings.Count(w.log.String(), text) })
	return times
}

// warns reports whether the last log line about overload is a warning.
func (w *world) warns() (open bool) {
	w.locked(func() {
		open = strings.LastIndex(w.log.String(), "overloaded:") > strings.LastIndex(w.log.String(), "is over")
	})
	return open
}

func (w *world) backlog() (d time.Duration) {
	w.locked(func() { d = max(0, time.Until(w.busyTill)) })
	return d
}

func (w *world) roundTrip() time.Duration {
	began := time.Now()
	var back time.Time
	w.locked(func() { back = w.redisFree(began).Add(w.distance) })
	time.Sleep(time.Until(back))
	return time.Since(began)
}

// appendMoves does what a cluster's appender does.
func (w *world) appendMoves() {
	pinging := make(chan struct{}, 1)
	for w.ctx.Err() == nil {
		var acks []func()
		w.locked(func() { acks, w.unsent = w.unsent, nil })
		var took time.Duration
		if len(acks) > 0 {
			w.locked(func() { w.workLocked(w.cost) })
			took = w.roundTrip()
			if w.load.AppendedTo("", took) && len(pinging) == 0 {
				pinging <- struct{}{}
				w.tasks.Go(func() {
					time.Sleep(testrand.N(took))
					w.load.Pinged("", w.roundTrip())
					time.Sleep(100 * ms)
					<-pinging
				})
			}
		}
		for _, ack := range acks {
			ack()
		}
		time.Sleep(w.load.Level().BatchPresence - took)
	}
}

func (p *page) move() {
	time.Sleep(testrand.N(time.Second))
	for n := 0; p.ctx.Err() == nil; n++ {
		var rests bool
		var pace time.Duration
		p.locked(func() { rests, pace = p.rests, p.pace })
		if !rests {
			p.pacer.Receive(p, []byte(move(n)))
			if p.obeys {
				p.pacer.SendPace(p)
			}
		}
		time.Sleep(pace + testrand.N(2*ms))
	}
}

func (p *page) Send(f wire.Frame) {
	var received struct{ Presence time.Duration }
	if !wire.IsAck(f) && json.Unmarshal(f.Text(), &received) == nil {
		p.locked(func() { p.pace = received.Presence * ms })
	}
}

var someMove = wire.Broadcast([]byte(`"a"`), nil, []byte(`[{}]`), 0)

func (p *page) Receive(text []byte) {
	p.room.Note(p.id, someMove)
	p.load.Count(4) // the room's deliveries
	_, id, _ := strings.Cut(string(text), `"messageId":`)
	id, _, _ = strings.Cut(id, ",")
	p.locked(func() {
		p.workLocked(p.cost)
		p.passed = append(p.passed, time.Now())
		p.unacked = append(p.unacked, time.Now())
		p.unsent = append(p.unsent, func() {
			p.locked(func() { p.unacked = p.unacked[1:] })
			p.pacer.Send(wire.Ack([]byte(id), 0).AsSoft())
		})
	})
}

func (p *page) MovingCursors() int { return p.room.Moving() }

func (p *page) Unanswered() (d time.Duration) {
	p.locked(func() {
		if len(p.unacked) > 0 {
			d = time.Since(p.unacked[0])
		}
	})
	return d
}

// observation is what was measured in a world over a period.
type observation struct {
	slowest, quickest float64       // moves a second, among the pages that do not rest
	editP50, editP99  time.Duration // that an edit waits for the node's other work, for its batch and for its write
	overloaded        float64       // the share of the time in which the metric says overloaded
	unwarned          bool          // the metric has said so while the log did not
	refused           bool
}

func (w *world) observe(d time.Duration) (s observation) {
	const step = 50 * ms
	w.locked(func() {
		for _, p := range w.pages {
			p.passed = nil
		}
	})
	var edits []time.Duration
	for range d / step {
		time.Sleep(step)
		level := w.load.Level()
		edits = append(edits, w.backlog()+level.Batch+level.Gather)
		if w.load.Overloaded() != "" {
			s.overloaded += step.Seconds() / d.Seconds()
			s.unwarned = s.unwarned || !w.warns()
		}
		s.refused = s.refused || w.load.Refuses()
	}
	slices.Sort(edits)
	s.editP50, s.editP99 = edits[len(edits)/2], edits[len(edits)*99/100]
	var rates []float64
	w.locked(func() {
		for _, p := range w.pages {
			if !p.rests {
				rates = append(rates, float64(len(p.passed))/d.Seconds())
			}
		}
	})
	s.slowest, s.quickest = slices.Min(rates), slices.Max(rates)
	return s
}
