package edge

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/weftsync/weft/cluster/internal/clustertest"
	"github.com/weftsync/weft/cluster/internal/replog"
	"github.com/weftsync/weft/internal/driver"
	"github.com/weftsync/weft/internal/engine/output"
	"github.com/weftsync/weft/internal/memory/budget"
	"github.com/weftsync/weft/internal/wire"
	"github.com/weftsync/weft/room"
)

func TestRepliesBehindADiffAreInTheBudget(t *testing.T) {
	b := budget.New(1 << 20)
	e, _ := offlineWithin(t, b, nil)
	s, err := e.admit("r", room.ConnectOptions{Socket: new(slow), Grant: writer})
	if err != nil {
		t.Fatal(err)
	}
	s.partition.mu.Lock()
	defer s.partition.mu.Unlock()
	e.deliverTo(s, &replog.Output{Joined: true})
	e.deliverTo(s, &replog.Output{DiffPending: true})
	frame := wire.NewFrame(make([]byte, 400_000))
	for _, to := range []string{s.Session, "", "", s.Session} {
		if s.left.Load() {
			t.Fatal("closed before the second reply")
		}
		e.deliverLocked(s.partition, &replog.Output{Room: "r", To: to, Frame: frame})
	}
	if got := b.Used(budget.Sending); !s.left.Load() || got != 0 {
		t.Errorf("closed: %v; %d bytes are still counted", s.left.Load(), got)
	}
}

func TestDiffsMayArriveInAnyOrder(t *testing.T) {
	for _, order := range [][]output.DiffKind{{0, 1, 2}, {2, 1, 0}, {1, 1, 0, 0, 2}} {
		e, _ := offline(t, nil)
		var socket clustertest.RecordingSocket
		s, err := e.admit("r", room.ConnectOptions{Socket: &socket, Grant: writer})
		if err != nil {
			t.Fatal(err)
		}
		s.partition.mu.Lock()
		e.deliverTo(s, &replog.Output{Joined: true})
		for kind := range output.DiffKind(3) {
			e.deliverLocked(s.partition, &replog.Output{Room: "r", To: replog.DiffFor(s.Session, kind), DiffPending: true})
			e.deliverLocked(s.partition, &replog.Output{Room: "r", Frame: wire.NewFrame([]byte{"abc"[kind]})})
		}
		for _, kind := range order {
			text := append(make([]byte, driver.DefaultMaxWaitingBytes), "ABC"[kind])
			e.deliverLocked(s.partition, &replog.Output{Room: "r", To: replog.DiffFor(s.Session, kind), Late: true, Frame: wire.NewFrame(text)})
		}
		s.partition.mu.Unlock()
		got := ""
		for _, text := range socket.Recorded() {
			got += text[len(text)-1:]
		}
		if got != "AaBbCc" {
			t.Errorf("diffs in the order %v: the client got %s", order, got)
		}
	}
}

func TestSecondCorrectionWaitsForTheFirst(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e, _ := offline(t, nil)
		s, err := e.admit("r", room.ConnectOptions{Socket: new(clustertest.RecordingSocket), Grant: writer})
		if err != nil {
			t.Fatal(err)
		}
		deliver := func(o replog.Output) {
			s.partition.mu.Lock()
			defer s.partition.mu.Unlock()
			o.To = replog.DiffFor(s.Session, output.DiffCorrection)
			e.deliverTo(s, &o)
		}
		deliver(replog.Output{Joined: true})
		deliver(replog.Output{DiffPending: true})
		before := s.waiting.Load()
		s.hasOfflineEdits = true // as after a reconnect with offline edits
		go s.Receive([]byte(`{"type":"patch","documentPatches":[{"k":{}}]}`))
		synctest.Wait()
		if s.waiting.Load() > before {
			t.Error("the message was forwarded before the diff arrived")
		}
		deliver(replog.Output{Late: true})
		synctest.Wait()
		if s.waiting.Load() == before {
			t.Error("the message was not forwarded after the diff")
		}
	})
}

func TestOutageDelaysASocketOnlyOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e, _ := offlineWithin(t, budget.New(1<<30), nil)
		s, err := e.admit("r", room.ConnectOptions{Socket: new(clustertest.RecordingSocket), Grant: writer})
		if err != nil {
			t.Fatal(err)
		}
		began := time.Now()
		for range 5 {
			if s.SyncGrant(t.Context()) == nil || !s.admitMessage(admissionIntervalBytes) {
				t.Error("a grant was confirmed, or a message refused, without an owner")
			}
		}
		if waited := time.Since(began); waited != admissionTimeout {
			t.Errorf("waited %v", waited)
		}
	})
}

// Package pacing finds these methods by their names.
var _ interface {
	MovingCursors() int
	Unanswered() time.Duration
} = (*subscriber)(nil)
