package replay

import (
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/weftsync/weft/internal/canvas"
	"github.com/weftsync/weft/internal/flow"
)

// RoomSize is the number of users in a room.
const RoomSize = 4

const (
	warmUp     = 3 * time.Second
	drainLimit = 10 * time.Second
	joinLimit  = 2 * time.Minute
)

// Config describes a run.
type Config struct {
	Servers  []string // WebSocket URLs; a room's users are spread over them
	Token    func(room string) string
	Rooms    int
	Duration time.Duration
	// Mark is called when the measured time begins and when it ends.
	Mark func()
}

// Result is what the users saw in the measured time.
type Result struct {
	Frames    int64   // sent
	Delivered float64 // the share of frames that reached the other users
	// Edits and Cursors are the times from one user's socket to another's, in ascending order.
	Edits, Cursors []time.Duration
	// AfterWarmUp is how much of one pass of the recording is left when the measured time begins.
	AfterWarmUp time.Duration
}

// All returns the times of edits and cursors together, in ascending order.
func (r Result) All() []time.Duration {
	return slices.Sorted(slices.Values(slices.Concat(r.Edits, r.Cursors)))
}

// crowd is what the users of a run share.
type crowd struct {
	script               script
	began                time.Time
	duration             time.Duration
	frames, due, arrived atomic.Int64 // of the measured time
}

func (c *crowd) measures(at time.Duration) bool { return at >= warmUp && at < warmUp+c.duration }

// Run fills new rooms with the board, and has each user join one and replay the recording with
// their own ids. The users' offsets cover the recording evenly, and are the same in every run.
func Run(ctx context.Context, c Config) (r Result, err error) {
	all := &crowd{duration: c.Duration}
	if all.script, err = newScript(); err != nil {
		return r, err
	}
	users := make([]*user, c.Rooms*RoomSize)
	for n, place := range rand.New(rand.NewPCG(1, 1)).Perm(len(users)) {
		offset := all.script.length() * time.Duration(place) / time.Duration(len(users))
		users[n] = &user{crowd: all, client: NewUUID(), ids: newIDs{}, offset: offset}
	}
	var tasks sync.WaitGroup
	leave := sync.OnceFunc(func() {
		for _, u := range users {
			if u.conn != nil {
				_ = u.conn.CloseNow()
			}
		}
		tasks.Wait()
	})
	defer leave()
	if err := c.join(ctx, users); err != nil {
		return r, fmt.Errorf("join the board: %w", err)
	}

	ctx, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	playing, stop := context.WithCancel(ctx)
	defer stop()
	all.began = time.Now()
	for _, u := range users {
		tasks.Go(func() { fail(u.read()) })
		tasks.Go(func() {
			if err := u.play(playing); err != nil {
				fail(err)
			}
		})
	}
	for _, at := range []time.Duration{warmUp, warmUp + c.Duration} {
		if !flow.Sleep(ctx, time.Until(all.began.Add(at)), nil) {
			return r, context.Cause(ctx)
		}
		c.Mark()
	}
	stop()
	for end := time.Now().Add(drainLimit); all.arrived.Load() < all.due.Load() && time.Now().Before(end); {
		if !flow.Sleep(ctx, 10*time.Millisecond, nil) {
			return r, context.Cause(ctx)
		}
	}
	leave()
	for _, u := range users {
		r.Edits, r.Cursors = append(r.Edits, u.edits...), append(r.Cursors, u.cursors...)
	}
	r.AfterWarmUp = all.script.length() - warmUp
	slices.Sort(r.Edits)
	slices.Sort(r.Cursors)
	r.Frames, r.Delivered = all.frames.Load(), float64(all.arrived.Load())/float64(max(1, all.due.Load()))
	return r, nil
}

// join connects the users. The first of each room brings the board.
func (c Config) join(ctx context.Context, users []*user) error {
	text, err := Board()
	if err != nil {
		return err
	}
	var snapshot struct{ State json.RawMessage }
	if err := json.Unmarshal(text, &snapshot); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, joinLimit)
	defer cancel()
	var g errgroup.Group
	g.SetLimit(4)
	for n := range c.Rooms {
		g.Go(func() error {
			room := fmt.Sprint("board-", n)
			for k, u := range users[n*RoomSize:][:RoomSize] {
				err := u.join(ctx, c.Servers[(n+k)%len(c.Servers)], room, c.Token(room))
				if err == nil && k == 0 {
					if err = u.conn.Send(ctx, canvas.Patch("board", "["+string(snapshot.State)+"]")); err == nil {
						_, err = u.conn.DiscardUntil(ctx, "ack")
					}
				}
				if err != nil {
					return err
				}
			}
			return nil
		})
	}
	return g.Wait()
}
