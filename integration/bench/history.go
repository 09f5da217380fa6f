package main

import (
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"math"
	"math/rand/v2"
	"time"

	"github.com/weftsync/weft/integration/replay"
	"github.com/weftsync/weft/room"
	"github.com/weftsync/weft/room/history"
	"github.com/weftsync/weft/store/archive"
)

const (
	longSession    = 100 // passes of the recording
	historySamples = 51
)

func historyFlags(flags *flag.FlagSet, o *options) func() error {
	flags.DurationVar(&o.interval, "interval", 10*time.Second, "the node's --archive-interval")
	flags.Int64Var(&o.changes, "changes", 10000, "the changes behind the board; ten times as many are measured too")
	return func() error {
		return errors.Join(atLeast("interval", o.interval, time.Second), atLeast("changes", o.changes, 1))
	}
}

// runHistory prints the cost of keeping and of reading history.
func runHistory(t *trial) {
	h := startHistoryNode(t)
	fmt.Printf("%s. One node with an archive in a folder.\n\n", describeMachine())
	fmt.Println("| the recording | edits | archive bytes per edit | once the room is cold | goal |\n|---|--:|--:|--:|---|")
	h.printSize(1)
	h.printSize(longSession)
	h.printReads()
}

// printSize plays the recording in an empty room, each time with new shapes.
func (h *historyNode) printSize(passes int) {
	empty := storedBytes(h.trial, h.backend)
	id, edits := roomName(passes), int64(0)
	for range passes {
		edits += h.play(h.recording.WithNewIDs(), id, math.MaxInt64)
	}
	h.check(h.manager.CloseRoom(h.ctx, id))
	hot := storedBytes(h.trial, h.backend)
	// A cluster makes this final write when a room leaves Redis.
	r, err := h.archive.Fetch(h.ctx, id, nil)
	h.check(err)
	h.check(h.archive.Writer(id).Write(h.ctx, archive.Update{Snapshot: r.Snapshot, Place: r.Place, Final: true}))
	cold := storedBytes(h.trial, h.backend)
	fmt.Printf("| %d × | %d | %.1f | %.1f | at most 100 |\n", passes, edits, (hot-empty)/float64(edits), (cold-empty)/float64(edits))
}

// editedBoard is a board with changes behind it.
type editedBoard struct {
	id             string
	first, changes int64 // first is the timestamp before the changes
}

func (b editedBoard) anyMoment() int64 { return b.first + 1 + rand.N(b.changes) }

// newBoard plays the recording on the board again and again. The shapes are the same, so the board does not grow.
func (h *historyNode) newBoard(changes int64) editedBoard {
	b := editedBoard{id: fmt.Sprint("board-", changes)}
	text, err := replay.Board()
	h.check(err)
	snapshot := new(room.Snapshot)
	h.check(json.Unmarshal(text, snapshot))
	_, err = h.manager.Create(h.ctx, b.id, snapshot)
	h.check(err)
	// The first change after an import takes its timestamp from the clock. Later changes count on from there.
	b.first, err = h.manager.Write(h.ctx, b.id, room.Write{Patches: []byte(`[{"SINGLETON/board":{"title":"history"}}]`)})
	h.check(err)
	for b.changes < changes {
		b.changes += h.play(h.recording, b.id, changes-b.changes)
	}
	h.check(h.manager.CloseRoom(h.ctx, b.id))
	return b
}

func (h *historyNode) readDocument(b editedBoard) {
	at := b.anyMoment()
	s, err := h.history.Document(h.ctx, b.id, history.Timestamp(at))
	h.check(err)
	if s.Timestamp() != at {
		h.failf("the document at timestamp %d has timestamp %d", at, s.Timestamp())
	}
	_, err = s.WriteTo(io.Discard)
	h.check(err)
}

func (h *historyNode) readPage(b editedBoard, q history.Query) {
	page, err := h.history.List(h.ctx, b.id, q)
	h.check(err)
	if len(page.Items) == 0 {
		h.failf("a page of the history of %s is empty", b.id)
	}
}

// printReads times two boards in turns, so that other work on the machine slows both alike.
func (h *historyNode) printReads() {
	boards := [2]editedBoard{h.newBoard(h.changes), h.newBoard(10 * h.changes)}
	fmt.Printf("\n| reading the board | %d changes | %d changes | ratio | goal |\n|---|--:|--:|--:|---|\n", boards[0].changes, boards[1].changes)
	compare := func(name, goal string, read func(editedBoard)) {
		var times [2][]time.Duration
		for range historySamples {
			for n, b := range boards {
				began := time.Now()
				read(b)
				times[n] = append(times[n], time.Since(began))
			}
		}
		for _, p := range []int{50, 90} {
			few, many := millis(percentile(times[0], p)), millis(percentile(times[1], p))
			fmt.Printf("| %s, p%d | %.1f ms | %.1f ms | %.2f | %s |\n", name, p, few, many, many/few, goal)
		}
	}
	compare("the document at a random moment", "a ratio of at most 2; about 100 ms", h.readDocument)
	compare("the first page of history", "the same time", func(b editedBoard) { h.readPage(b, history.Query{}) })
	compare("the page before a random moment", "", func(b editedBoard) {
		h.readPage(b, history.Query{Span: history.Span{To: history.Timestamp(b.anyMoment())}})
	})
}
