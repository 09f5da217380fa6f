package faults

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/weftsync/weft/internal/wire/canvas"
)

// LoadConfig describes a Load.
type LoadConfig struct {
	Targets          []Target // used evenly; a room's clients use different targets
	Rooms            int
	ClientsPerRoom   int
	PatchesPerSecond int // total over all clients
	RoomPrefix       string
	Pad              int // bytes of padding per patch
}

// Load is a set of editing clients.
type Load struct {
	start   time.Time
	clients []*client

	stopEdits, stopSockets context.CancelFunc
	editors, sockets       sync.WaitGroup
}

// StartLoad connects the clients and starts their edits. The caller must call Finish.
func StartLoad(c LoadConfig) *Load {
	l := &Load{start: time.Now()}
	edits, stopEdits := context.WithCancel(context.Background())
	sockets, stopSockets := context.WithCancel(context.Background())
	l.stopEdits, l.stopSockets = stopEdits, stopSockets
	every := time.Second * time.Duration(c.Rooms*c.ClientsPerRoom) / time.Duration(c.PatchesPerSecond)
	for i := range c.Rooms {
		for j := range c.ClientsPerRoom {
			l.clients = append(l.clients, newClient(fmt.Sprintf("c%d.%d", i, j), RoomName(c.RoomPrefix, i), c.Targets, (i+j)%len(c.Targets), l.start, every, c.Pad))
		}
	}
	for i, c := range l.clients {
		l.sockets.Go(func() { c.stay(sockets) })
		l.editors.Go(func() {
			// Stagger the clients.
			select {
			case <-time.After(every * time.Duration(i) / time.Duration(len(l.clients))):
				c.edit(edits)
			case <-edits.Done():
			}
		})
	}
	return l
}

// RoomName is the name of a load's i-th room.
func RoomName(prefix string, i int) string { return fmt.Sprintf("%sroom-%d", prefix, i) }

// Since is the time since the run began: the clock of all recordings.
func (l *Load) Since() time.Duration { return time.Since(l.start) }

// AwaitSynced returns when every client is connected.
func (l *Load) AwaitSynced(ctx context.Context) error {
	for _, c := range l.clients {
		if err := c.wait(ctx, func() bool { return c.isSynced }); err != nil {
			return fmt.Errorf("waiting for %s to be synced: %w", c.id, err)
		}
	}
	return nil
}

// AwaitAcked waits until all edits made before the call are acked.
func (l *Load) AwaitAcked(ctx context.Context) error {
	made := make([]int, len(l.clients))
	for i, c := range l.clients {
		c.mu.Lock()
		made[i] = c.edits
		c.mu.Unlock()
	}
	for i, c := range l.clients {
		if err := c.wait(ctx, func() bool { return c.ackedLocked() >= made[i] }); err != nil {
			return fmt.Errorf("waiting for the acks of %s: %w", c.id, err)
		}
	}
	return nil
}

// Finish stops the edits and waits until all are acked and every client has seen them, or until ctx
// is done. It then closes the sockets. The recordings report any edits left unacked.
func (l *Load) Finish(ctx context.Context) []Recording {
	l.stopEdits()
	l.editors.Wait()
	for _, step := range []func(*client, context.Context) error{(*client).settle, (*client).refresh} {
		var all sync.WaitGroup
		for _, c := range l.clients {
			all.Go(func() { _ = step(c, ctx) }) // the recording says what is missing
		}
		all.Wait()
	}
	l.stopSockets()
	l.sockets.Wait()
	recordings := make([]Recording, len(l.clients))
	for i, c := range l.clients {
		recordings[i] = c.recording()
	}
	return recordings
}

// ReadFinal reads a room as a new client would.
func ReadFinal(ctx context.Context, t Target, room string) (Final, error) {
	f := Final{Node: t.Name, Room: room, Document: Patch{}}
	conn, err := canvas.DialWithRetry(ctx, t.url(room, "reader"))
	if err != nil {
		return f, fmt.Errorf("reading %s at %s: %w", room, t.Name, err)
	}
	defer conn.CloseNow()
	err = conn.Send(ctx, canvas.Hello)
	if err == nil {
		err = conn.Await(ctx, func(m canvas.Message) bool {
			if m.Timestamp == nil {
				return false
			}
			if m.Type == "patch" {
				f.Document.merge(keysOf(m.DocumentPatches))
			}
			f.Timestamp = *m.Timestamp
			return m.Type == "synced"
		})
	}
	if err != nil {
		return f, fmt.Errorf("reading %s at %s: %w", room, t.Name, err)
	}
	return f, conn.Leave()
}
