package main

import (
	"context"
	"encoding/json"
	"fmt"
	"runtime"
	"testing"

	"github.com/weftsync/weft/integration/replay"
	"github.com/weftsync/weft/internal/driver"
	"github.com/weftsync/weft/internal/engine/document"
	"github.com/weftsync/weft/internal/memory/budget"
	"github.com/weftsync/weft/room"
	"github.com/weftsync/weft/room/protocol"
	"github.com/weftsync/weft/room/rulesfile"
)

// BenchmarkBoardMemory weighs the board of 500 shapes after a client has drawn it: without rules or authors, and
// in a classroom.
func BenchmarkBoardMemory(b *testing.B) {
	var board struct{ State json.RawMessage }
	text, err := replay.Board()
	if err == nil {
		err = json.Unmarshal(text, &board)
	}
	rules, bad := rulesfile.Parse([]byte(preset+classroom), "")
	if err != nil || bad != nil {
		b.Fatal(err, bad)
	}
	message := fmt.Appendf(nil, `{"type":"patch","messageId":"1","documentPatches":[%s]}`, board.State)
	for b.Loop() {
		without, _ := weigh(b, message, nil, "")
		with, counted := weigh(b, message, rules, replay.NewUUID())
		b.ReportMetric(counted/1000, "kB-budget")
		b.ReportMetric(without/1000, "kB-without")
		b.ReportMetric(with/1000, "kB-with")
		b.ReportMetric(with/without, "ratio")
	}
}

// weigh returns the heap that a room takes once a session has sent a message to it, and the budget's estimate.
func weigh(b *testing.B, message []byte, rules *room.Rules, subject string) (used, counted float64) {
	const boards = 100
	heap := func() float64 {
		var m runtime.MemStats
		runtime.GC()
		runtime.GC() // for the pools
		runtime.ReadMemStats(&m)
		return float64(m.HeapAlloc)
	}
	memory := budget.New(1 << 40)
	rooms, before := room.NewManager(driver.Within(driver.NewEnv("", memory), room.Config{Rules: rules})), heap()
	for i := range boards {
		s, err := rooms.Connect(b.Context(), fmt.Sprint(i), room.ConnectOptions{Socket: silentSocket{}, Client: "c", Grant: room.Grant{Permission: room.ReadWrite, Subject: subject}})
		if err != nil {
			b.Fatal(err)
		}
		s.Receive(message)
		if info, err := rooms.Info(b.Context(), fmt.Sprint(i)); err != nil || info.Keys < 1700 {
			b.Fatalf("the room has %d components: %v", info.Keys, err)
		}
	}
	after, counted := heap(), float64(memory.Used(budget.Documents))
	if err := rooms.CloseAll(context.Background(), protocol.CloseRestart); err != nil {
		b.Fatal(err)
	}
	return (after - before) / boards, counted / boards
}

func board(b *testing.B) (*document.Snapshot, []byte) {
	text, err := replay.Board()
	if err != nil {
		b.Fatal(err)
	}
	s, err := document.ParseSnapshot(text)
	if err != nil {
		b.Fatal(err)
	}
	return s, text
}

// BenchmarkBoardLoad opens the board from its pages, as a node does that takes the room over.
func BenchmarkBoardLoad(b *testing.B) {
	s, _ := board(b)
	var pages [][]byte
	for _, page := range s.Slabs(-1) {
		pages = append(pages, document.EncodeSlab(page))
	}
	b.ReportAllocs()
	for b.Loop() {
		parser := document.NewSlabDecoder(len(pages))
		for _, page := range pages {
			if err := parser.Parse(page); err != nil {
				b.Fatal(err)
			}
		}
		loaded, _ := parser.Snapshot(s.Timestamp())
		document.Open(loaded)
	}
}

// BenchmarkBoardFile parses the board's JSON, as a single node does that opens the room.
func BenchmarkBoardFile(b *testing.B) {
	_, text := board(b)
	b.ReportAllocs()
	for b.Loop() {
		if _, err := document.ParseSnapshot(text); err != nil {
			b.Fatal(err)
		}
	}
}
