package main

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"math"
	"math/rand/v2"
	"os"
	"runtime"
	"time"

	"github.com/weftsync/weft/integration/local"
	"github.com/weftsync/weft/integration/replay"
	"github.com/weftsync/weft/room"
	"github.com/weftsync/weft/room/history"
	"github.com/weftsync/weft/room/protocol"
	"github.com/weftsync/weft/store/archive"
	"github.com/weftsync/weft/store/archive/folder"
)

const (
	longSession    = 100 // passes of the recording
	historySamples = 51
)

// historian is one node in this process, with an archive in a folder.
type historian struct {
	options
	recording replay.Recording
	backend   *folder.Backend
	archive   *archive.Archive
	rooms     *room.Manager
	history   *history.History
}

// measureHistory prints what history costs to keep and to read.
func measureHistory(ctx context.Context, o options) error {
	dir, err := os.MkdirTemp("", "weft-bench-history-")
	if err != nil {
		return err
	}
	defer func() { _ = os.RemoveAll(dir) }() // the system cleans up what is left
	h := &historian{options: o}
	if h.recording, err = replay.OneUser(); err != nil {
		return err
	}
	if h.backend, err = folder.Create(dir); err != nil {
		return err
	}
	if _, err := archive.Init(ctx, archive.Config{Backend: h.backend}); err != nil {
		return err
	}
	if h.archive, err = archive.Open(ctx, archive.Config{Backend: h.backend}); err != nil {
		return err
	}
	single, err := h.archive.Single(ctx, archive.SingleConfig{Name: "bench"})
	if err != nil {
		return err
	}
	h.rooms = room.NewManager(room.Config{Storage: single, SaveInterval: time.Hour})
	defer func() { // the folder is removed anyway
		_ = h.rooms.CloseAll(ctx, protocol.CloseRestart)
		_ = single.Close(ctx)
	}()
	if h.history, err = h.rooms.History(); err != nil {
		return err
	}

	fmt.Printf("%d cores (%s), %s. One node with an archive in a folder.\n\n", runtime.NumCPU(), local.CPUModel(), runtime.Version())
	fmt.Println("| the recording | edits | archive bytes per edit | once the room is cold | goal |\n|---|--:|--:|--:|---|")
	for _, passes := range []int{1, longSession} {
		if err := h.printSize(ctx, passes); err != nil {
			return err
		}
	}
	return h.printReads(ctx)
}

// printSize plays the recording in an empty room, each time with new shapes.
func (h *historian) printSize(ctx context.Context, passes int) error {
	empty, err := storedBytes(ctx, h.backend)
	if err != nil {
		return err
	}
	id, edits := roomName(passes), int64(0)
	for range passes {
		n, err := play(ctx, h.recording.WithNewIDs(), h.rooms, id, h.interval, math.MaxInt64)
		if err != nil {
			return err
		}
		edits += n
	}
	if err := h.rooms.CloseRoom(ctx, id); err != nil {
		return err
	}
	hot, err := storedBytes(ctx, h.backend)
	if err != nil {
		return err
	}
	// This is what a cluster writes when a room leaves Redis.
	r, err := h.archive.Fetch(ctx, id, nil)
	if err != nil {
		return err
	}
	if err := h.archive.Writer(id).Write(ctx, archive.Update{Snapshot: r.Snapshot, Place: r.Place, Final: true}); err != nil {
		return err
	}
	cold, err := storedBytes(ctx, h.backend)
	if err != nil {
		return err
	}
	fmt.Printf("| %d × | %d | %.1f | %.1f | at most 100 |\n", passes, edits, float64(hot-empty)/float64(edits), float64(cold-empty)/float64(edits))
	return nil
}

// past is a board with changes behind it.
type past struct {
	id             string
	first, changes int64 // first is the timestamp before the changes
}

func (p past) anyMoment() int64 { return p.first + 1 + rand.N(p.changes) }

// newPast plays the recording on the board again and again. The shapes are the same, so the board does not grow.
func (h *historian) newPast(ctx context.Context, changes int64) (past, error) {
	p := past{id: fmt.Sprint("board-", changes)}
	text, err := replay.Board()
	if err != nil {
		return p, err
	}
	snapshot := new(room.Snapshot)
	if err := json.Unmarshal(text, snapshot); err != nil {
		return p, err
	}
	if _, err := h.rooms.Create(ctx, p.id, snapshot); err != nil {
		return p, err
	}
	// The first change after an import takes its timestamp from the clock. The later ones count on from there.
	p.first, err = h.rooms.Write(ctx, p.id, room.Write{Patches: []byte(`[{"SINGLETON/board":{"title":"history"}}]`)})
	for err == nil && p.changes < changes {
		var n int64
		n, err = play(ctx, h.recording, h.rooms, p.id, h.interval, changes-p.changes)
		p.changes += n
	}
	if err != nil {
		return p, err
	}
	return p, h.rooms.CloseRoom(ctx, p.id)
}

func (h *historian) readDocument(ctx context.Context, p past) error {
	at := p.anyMoment()
	s, err := h.history.Document(ctx, p.id, history.Timestamp(at))
	if err != nil {
		return err
	}
	if s.Timestamp() != at {
		return fmt.Errorf("the document at timestamp %d has timestamp %d", at, s.Timestamp())
	}
	_, err = s.WriteTo(io.Discard)
	return err
}

func (h *historian) readPage(ctx context.Context, p past, q history.Query) error {
	page, err := h.history.List(ctx, p.id, q)
	if err == nil && len(page.Items) == 0 {
		return fmt.Errorf("a page of the history of %s is empty", p.id)
	}
	return err
}

// printReads times two boards in turns, so that other work on the machine slows both alike.
func (h *historian) printReads(ctx context.Context) (err error) {
	var boards [2]past
	for i, changes := range []int64{h.changes, 10 * h.changes} {
		if boards[i], err = h.newPast(ctx, changes); err != nil {
			return err
		}
	}
	fmt.Printf("\n| reading the board | %d changes | %d changes | ratio | goal |\n|---|--:|--:|--:|---|\n", boards[0].changes, boards[1].changes)
	for _, read := range []struct {
		name, goal string
		do         func(past) error
	}{
		{"the document at a random moment", "a ratio of at most 2; about 100 ms", func(p past) error { return h.readDocument(ctx, p) }},
		{"the first page of history", "the same time", func(p past) error { return h.readPage(ctx, p, history.Query{}) }},
		{"the page before a random moment", "", func(p past) error {
			return h.readPage(ctx, p, history.Query{Span: history.Span{To: history.Timestamp(p.anyMoment())}})
		}},
	} {
		var times [2][]time.Duration
		for range historySamples {
			for i, p := range boards {
				began := time.Now()
				if err := read.do(p); err != nil {
					return err
				}
				times[i] = append(times[i], time.Since(began))
			}
		}
		for _, p := range []int{50, 90} {
			few, many := percentile("", "", times[0], p), percentile("", "", times[1], p)
			fmt.Printf("| %s, p%d | %s | %s | %.2f | %s |\n", read.name, p, few.text, many.text, many.value/few.value, read.goal)
		}
	}
	return nil
}
