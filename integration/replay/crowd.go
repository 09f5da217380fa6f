package replay

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"math"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/weftsync/weft/internal/flow"
	"github.com/weftsync/weft/internal/wire/canvas"
)

// RoomSize is the usual number of users in a room.
const RoomSize = 4

const (
	joinLimit          = 2 * time.Minute
	maxConcurrentJoins = 16
)

// Manner says how a crowd's users behave.
type Manner struct {
	Servers []string // WebSocket URLs; a room's users are spread over them
	// ServerOf, if set, returns the only URL to which a room's users connect, in place of Servers.
	ServerOf func(room string) string
	Token    func(room, client string) string
	RoomSize int // default [RoomSize]
	// Presenters is how many users of each room replay the recording, while the others watch. With 0, all do.
	Presenters int

	Module     bool // they follow the room's pace, as the browser module does; otherwise they send every frame
	Board      bool // rooms start with [Board]; otherwise they start empty
	Compress   bool // they compress every message, as browsers do
	OnlyCursor bool // they move their cursors without a pause, and edit nothing
	Notes      bool // some edits also create a component, so that [Crowd.Lost] has something to count
	Revisits   bool // after each pass of the recording, a user opens the board in a new page, and closes that again
}

// Crowd is users who each replay the recording with their own ids. One whose socket ends connects again, and repeats the
// edits that have no ack. A Crowd is not safe for concurrent use.
type Crowd struct {
	// These are fixed after construction.
	Manner
	ctx    context.Context
	script script
	board  json.RawMessage
	began  time.Time

	users, idle []*user
	rooms       map[string]*room

	// The users share these.
	servers         atomic.Pointer[[]string]
	window          atomic.Pointer[window]
	closed, refused atomic.Int64 // sockets
	offline         atomic.Int64 // users
	paused          atomic.Int64 // the length of all pauses so far
	resting         atomic.Bool
}

// room outlasts its users, so that later ones find its board.
type room struct {
	name     string
	hasBoard bool
	members  atomic.Int64
	notes    atomic.Int64 // made so far
}

func activeRoomName(n int) string { return fmt.Sprint("board-", n) }
func idleRoomName(n int) string   { return fmt.Sprint("idle-", n) }

func (c *Crowd) room(name string) *room {
	if c.rooms[name] == nil {
		c.rooms[name] = &room{name: name}
	}
	return c.rooms[name]
}

// NewCrowd returns a crowd without users. The caller must close it.
func NewCrowd(ctx context.Context, m Manner) (c *Crowd, err error) {
	m.RoomSize = cmp.Or(m.RoomSize, RoomSize)
	m.Presenters = cmp.Or(m.Presenters, m.RoomSize)
	c = &Crowd{Manner: m, ctx: ctx, began: time.Now(), rooms: map[string]*room{}}
	c.SetServers(m.Servers)
	if c.script, err = newScript(); err != nil {
		return nil, err
	}
	if m.OnlyCursor {
		c.script = c.script.onlyCursor()
	}
	text, err := Board()
	if err != nil {
		return nil, err
	}
	var snapshot struct{ State json.RawMessage }
	err = json.Unmarshal(text, &snapshot)
	c.board = snapshot.State
	return c, err
}

func (c *Crowd) now() time.Duration { return time.Since(c.began) }

// Fill uploads the boards that so many active users and idle pages will need, and returns the names of the rooms that lacked
// theirs. Without it, a room gets its board when its first user joins.
func (c *Crowd) Fill(users, idlePages int) (filled []string, err error) {
	var rooms []*room
	for n := 0; n < users; n += c.RoomSize {
		rooms = append(rooms, c.room(activeRoomName(n/c.RoomSize)))
	}
	for n := 0; n < idlePages; n += c.RoomSize {
		rooms = append(rooms, c.room(idleRoomName(n/c.RoomSize)))
	}
	return c.fill(rooms)
}

func (c *Crowd) fill(rooms []*room) (filled []string, err error) {
	var g errgroup.Group
	g.SetLimit(maxConcurrentJoins)
	for n, r := range rooms {
		if r.hasBoard || !c.Board {
			continue
		}
		r.hasBoard = true
		filled = append(filled, r.name)
		g.Go(func() error {
			author := newUser(c, r, n)
			defer author.leave()
			author.isVisitor = true
			ctx, cancel := context.WithTimeout(c.ctx, joinLimit)
			defer cancel()
			conn, err := author.connect(ctx, true)
			if err != nil {
				return fmt.Errorf("upload the board: %w", err)
			}
			return conn.CloseNow()
		})
	}
	return filled, g.Wait()
}

// Resize lets users join or leave until there are so many. They fill one room after another, so only the last may have space left.
func (c *Crowd) Resize(users int) error {
	present := len(c.users)
	if users <= present {
		c.dismiss(users)
		return nil
	}
	newcomers := c.newUsers(activeRoomName, present, users)
	c.users = append(c.users, newcomers...)
	if err := c.join(newcomers); err != nil {
		return err
	}
	for n := present; n < users; n++ {
		if u := c.users[n]; n%c.RoomSize < c.Presenters {
			u.offset = c.placeOf(n)
			u.tasks.Go(u.play)
		}
	}
	return nil
}

// placeOf returns where the nth user is in the recording now. Multiples of the golden ratio cover the recording evenly,
// however many users there are and whenever they have joined.
func (c *Crowd) placeOf(n int) time.Duration {
	_, share := math.Modf(float64(n) * math.Phi)
	length := c.script.length()
	return (time.Duration(share*float64(length)) + c.playTime()) % length
}

// playTime is the crowd's clock without the pauses.
func (c *Crowd) playTime() time.Duration { return c.now() - time.Duration(c.paused.Load()) }

// Pause has all users stop for a time, after which they go on where they were.
func (c *Crowd) Pause(d time.Duration) {
	c.paused.Add(int64(d))
	flow.Sleep(c.ctx, d, nil)
}

// AddIdle opens further rooms, with so many pages that nobody touches. They stay until the crowd is closed.
func (c *Crowd) AddIdle(pages int) error {
	newcomers := c.newUsers(idleRoomName, len(c.idle), len(c.idle)+pages)
	c.idle = append(c.idle, newcomers...)
	return c.join(newcomers)
}

func (c *Crowd) newUsers(roomName func(int) string, from, to int) (users []*user) {
	for n := from; n < to; n++ {
		number, seat := n/c.RoomSize, n%c.RoomSize
		r := c.room(roomName(number))
		r.members.Add(1)
		users = append(users, newUser(c, r, number+seat))
	}
	return users
}

// SetServers changes where users connect from now on, as a load balancer does.
func (c *Crowd) SetServers(urls []string) { c.servers.Store(&urls) }

func (c *Crowd) serversOf(r *room) []string {
	if c.ServerOf != nil {
		return []string{c.ServerOf(r.name)}
	}
	return *c.servers.Load()
}

func (c *Crowd) join(users []*user) error {
	var rooms []*room
	for _, u := range users {
		rooms = append(rooms, u.room)
	}
	if _, err := c.fill(slices.Compact(rooms)); err != nil {
		return err
	}
	var g errgroup.Group
	g.SetLimit(maxConcurrentJoins)
	for some := range slices.Chunk(users, c.RoomSize) {
		g.Go(func() error {
			ctx, cancel := context.WithTimeout(c.ctx, joinLimit)
			defer cancel()
			for _, u := range some {
				conn, err := u.connect(ctx, false)
				if err != nil {
					return fmt.Errorf("join the board: %w", err)
				}
				u.tasks.Go(func() { u.listen(conn) })
			}
			return nil
		})
	}
	return g.Wait()
}

func (c *Crowd) dismiss(keep int) {
	for _, u := range c.users[keep:] {
		u.room.members.Add(-1)
		u.leave()
	}
	for _, u := range c.users[keep:] {
		u.tasks.Wait()
	}
	c.users = c.users[:keep]
}

// Close makes all users leave.
func (c *Crowd) Close() {
	c.users, c.idle = append(c.users, c.idle...), nil
	c.dismiss(0)
}

// Offline returns the number of users who are trying to get back in.
func (c *Crowd) Offline() int { return int(c.offline.Load()) }

// Lost ends the play, waits for all acks, and counts the notes that were made and those that their rooms lack.
func (c *Crowd) Lost() (made, lost int, err error) {
	c.resting.Store(true)
	ctx, cancel := context.WithTimeout(c.ctx, joinLimit)
	defer cancel()
	for slices.ContainsFunc(c.users, (*user).isSaving) {
		if !flow.Sleep(ctx, 50*time.Millisecond, nil) {
			return 0, 0, fmt.Errorf("wait for the acks: %w", ctx.Err())
		}
	}
	var mu sync.Mutex
	var g errgroup.Group
	g.SetLimit(maxConcurrentJoins)
	for members := range slices.Chunk(c.users, c.RoomSize) {
		g.Go(func() error {
			reader := newUser(c, members[0].room, 0)
			defer reader.leave()
			conn, err := reader.connect(ctx, false)
			if err != nil {
				return err
			}
			mu.Lock()
			defer mu.Unlock()
			notes := int(reader.room.notes.Load())
			made += notes
			lost += notes - reader.notesSeen
			return conn.CloseNow()
		})
	}
	err = g.Wait()
	return made, lost, err
}

// upload gives an empty room the board.
func (c *Crowd) upload(ctx context.Context, conn *canvas.Conn) error {
	if err := conn.Send(ctx, canvas.Patch("board", "["+string(c.board)+"]")); err != nil {
		return err
	}
	_, err := conn.DiscardUntil(ctx, "ack")
	return err
}
