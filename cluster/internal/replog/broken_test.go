package replog

import (
	"fmt"
	"reflect"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/weftsync/weft/internal/engine"
	"github.com/weftsync/weft/internal/wire"
	"github.com/weftsync/weft/room"
)

// memoryLog is a log and its checkpoints in memory.
type memoryLog struct {
	entries []*Batch
	base    PartitionCheckpoint
	rooms   map[string]*RoomCheckpoint
	broken  []string
	begun   []ID
}

func (l *memoryLog) Load(name string) (*RoomCheckpoint, error) { return l.rooms[name], nil }
func (l *memoryLog) Text(string, *Item) ([]byte, error)        { return nil, ErrEncoding }
func (l *memoryLog) Base() PartitionCheckpoint                 { return l.base }
func (l *memoryLog) Live() []string                            { return nil }
func (l *memoryLog) RecordPanic(at Place, room, session string, tries int) {
	l.broken = append(l.broken, fmt.Sprint(at, " ", room, " ", session, " ", tries))
}

func (l *memoryLog) RecordEntry(id ID) { l.begun = append(l.begun, id) }
func (l *memoryLog) RecordTries(at Place, tries int) {
	l.broken = append(l.broken, fmt.Sprint(at, " noted ", tries))
}

func (l *memoryLog) History(base, upto ID, yield func(ID, *Batch)) {
	for n, b := range l.entries {
		if id := (ID{1, uint64(n) + 1}); id.After(base) && !id.After(upto) {
			if b.limits == (room.Limits{}) {
				b.limits = room.Limits{}.WithDefaults()
			}
			yield(id, b)
		}
	}
}

// play applies all entries and returns the outputs as text.
func (l *memoryLog) play(f *Replica) (sent []string) {
	l.History(f.Position, ID{2, 0}, func(id ID, b *Batch) {
		outputs, _ := f.Apply(id, b)
		sent = append(sent, outputTexts(outputs)...)
	})
	return sent
}

func outputTexts(outputs []Output) (sent []string) {
	for _, o := range outputs {
		text := fmt.Sprintf("%s %s/%s", o.Edge, o.Room, o.To)
		switch {
		case o.Close != nil:
			text += fmt.Sprint(" closed ", o.Close.Code, " ", o.Close.Reason)
		case !o.Frame.IsZero():
			text += " " + string(o.Frame.Text())
		}
		sent = append(sent, text)
	}
	return sent
}

// breaks returns a hook that makes the engine panic on a message containing "bomb", the given
// number of times.
func breaks(times int) func(engine.Event) {
	return func(e engine.Event) {
		if e.Kind == engine.Received && strings.Contains(string(e.Message.Document.Raw), "bomb") && times > 0 {
			times--
			panic("the engine broke")
		}
	}
}

func patchItem(session, key string) Item {
	return Item{Kind: ItemMessage, Room: "r", Session: session, Text: []byte(`{"type":"patch","messageId":"` + key + `","documentPatches":[{"` + key + `":{"_exists":true}}]}`)}
}

func bombLog() *memoryLog {
	join := func(room, session string) Item {
		return Item{Kind: ItemJoin, Room: room, Session: session, Client: session, Grant: roomWriter}
	}
	return &memoryLog{rooms: map[string]*RoomCheckpoint{}, entries: []*Batch{
		{Edge: "e1", Number: 1, Items: []Item{join("r", "a"), join("other", "c")}},
		{Edge: "e2", Number: 1, Items: []Item{join("r", "b"), patchItem("b", "one")}},
		{Edge: "e1", Number: 2, Items: []Item{patchItem("a", "two"), patchItem("a", "bomb"), patchItem("a", "late")}},
		{Edge: "e2", Number: 2, Items: []Item{patchItem("b", "three")}},
	}}
}

var roomWriter = room.Grant{Permission: room.ReadWrite}

// An item that breaks the engine once is applied as if nothing had happened.
func TestItemThatPanicsOnceIsApplied(t *testing.T) {
	log := bombLog()
	want := log.play(NewReplica(PartitionCheckpoint{}, log, ReplicaConfig{}))
	f := NewReplica(PartitionCheckpoint{}, log, ReplicaConfig{BeforeApply: breaks(1)})
	if got := log.play(f); !reflect.DeepEqual(got, want) {
		t.Errorf("\n got %s\nwant %s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
	if len(log.broken) != 2 || log.broken[0] != "1-3/1 r a 1" || log.broken[1] != "1-3/1 noted 0" {
		t.Error(log.broken)
	}
	if len(f.tries) != 0 {
		t.Errorf("what was applied is still counted: %v", f.tries)
	}

	// The item has been acknowledged. If it also fails once at the next owner, that must not count
	// as the second failure.
	next := NewReplica(PartitionCheckpoint{}, log, ReplicaConfig{Failures: Failures{Tries: f.tries}, BeforeApply: breaks(1)})
	if got := log.play(next); !reflect.DeepEqual(got, want) {
		t.Errorf("the next owner sent\n%s\nwant %s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
}

// The same holds when the room exists only as a checkpoint and the log starts with the failing
// item.
func TestPanicOnTheFirstItemAfterACheckpoint(t *testing.T) {
	log := bombLog()
	whole := NewReplica(PartitionCheckpoint{}, log, ReplicaConfig{BeforeApply: breaks(1000)})
	want := log.play(whole)

	f := NewReplica(PartitionCheckpoint{}, log, ReplicaConfig{BeforeApply: breaks(1000)})
	var sent []string
	log.History(ID{}, ID{2, 0}, func(id ID, b *Batch) {
		if id == (ID{1, 3}) {
			b = &Batch{Edge: b.Edge, Number: b.Number, limits: b.limits, Items: b.Items[1:]}
			log.entries[2] = b
			for name, r := range f.Rooms {
				log.rooms[name] = r.Checkpoint()
			}
			log.base = f.checkpoint()
			clear(f.Rooms)
		}
		outputs, _ := f.Apply(id, b)
		sent = append(sent, outputTexts(outputs)...)
	})
	want = slices.DeleteFunc(want, func(s string) bool { return strings.Contains(s, `"two"`) })
	sent = slices.DeleteFunc(sent, func(s string) bool { return strings.Contains(s, `"two"`) })
	for n := range want { // one frame less was applied
		want[n] = strings.ReplaceAll(want[n], `"timestamp":3`, `"timestamp":2`)
	}
	if !reflect.DeepEqual(sent, want) {
		t.Errorf("\n got %s\nwant %s", strings.Join(sent, "\n"), strings.Join(want, "\n"))
	}
}

// An item that breaks the engine twice closes its sender's session and affects no other.
func TestItemThatPanicsTwiceClosesItsSession(t *testing.T) {
	log := bombLog()
	f := NewReplica(PartitionCheckpoint{}, log, ReplicaConfig{BeforeApply: breaks(1000)})
	sent := strings.Join(log.play(f), "\n")
	if strings.Count(sent, "closed 1011") != 1 || !strings.Contains(sent, "e1 r/a closed 1011") {
		t.Errorf("sent:\n%s", sent)
	}
	if len(log.broken) != 2 {
		t.Errorf("tried %d times: %v", len(log.broken), log.broken)
	}
	text, _ := f.Rooms["r"].State.Document().Snapshot().MarshalJSON()
	for key, want := range map[string]bool{"one": true, "two": true, "three": true, "bomb": false, "late": false} {
		if strings.Contains(string(text), `"`+key+`"`) != want {
			t.Errorf("%s: %s", key, text)
		}
	}
	if f.Rooms["r"].EdgeOf["a"] != "" || f.Rooms["r"].EdgeOf["b"] == "" || f.Rooms["other"].EdgeOf["c"] == "" {
		t.Error("the wrong sessions have left")
	}

	// The next owner knows of both tries and makes no third.
	log.broken = nil
	next := NewReplica(PartitionCheckpoint{}, log, ReplicaConfig{Failures: Failures{Tries: f.tries}, BeforeApply: breaks(1000)})
	if again := strings.Join(log.play(next), "\n"); again != sent || len(log.broken) != 0 {
		t.Errorf("the next owner tried %v and sent\n%s", log.broken, again)
	}
}

func TestPlaces(t *testing.T) {
	for _, at := range []Place{{ID: ID{5, 6}, index: 7}, {ID{5, 6}, 7, "a/room"}} {
		if got, ok := ParsePlace(at.String()); !ok || got != at {
			t.Error(got, ok)
		}
	}
	for _, s := range []string{"", "5-6", "5-6/", "/1", "x/1"} {
		if _, ok := ParsePlace(s); ok {
			t.Errorf("%q is a place", s)
		}
	}
}

// A query about a room, and changes to a session of another edge.
func TestQueries(t *testing.T) {
	log := bombLog()
	log.entries = append(log.entries[:2:2], &Batch{Edge: "e2", Number: 2, Items: []Item{
		{Kind: ItemRegrant, Room: "r", Session: "a", Grant: room.Grant{Permission: room.ReadOnly}, QueryID: 1},
		{Kind: ItemRegrant, Room: "r", Session: "a", Grant: room.Grant{Metadata: []byte(`{"n":1}`)}, QueryID: 2},
		{Kind: ItemRegrant, Room: "r", Session: "nobody", QueryID: 3},
		{Kind: ItemSessions, Room: "r", QueryID: 4},
		{Kind: ItemDisconnect, Room: "r", Session: "a", Close: wire.CloseNormal, QueryID: 5},
		{Kind: ItemSessions, Room: "nowhere", QueryID: 6},
	}})
	f := NewReplica(PartitionCheckpoint{}, log, ReplicaConfig{})
	replies := map[uint64]*Reply{}
	var grants []room.Grant
	closed := ""
	log.History(ID{}, ID{2, 0}, func(id ID, b *Batch) {
		outputs, _ := f.Apply(id, b)
		for _, o := range outputs {
			switch {
			case o.Reply != nil:
				if o.Edge != "e2" {
					t.Errorf("a reply for %s", o.Edge)
				}
				replies[o.Reply.QueryID] = o.Reply
			case o.Grant != nil:
				grants = append(grants, *o.Grant)
			case o.Close != nil:
				closed += o.Edge + " " + o.To
			}
		}
	})
	for queryID, found := range map[uint64]bool{1: true, 2: true, 3: false, 4: true, 5: true, 6: true} {
		if r := replies[queryID]; r == nil || r.Found != found {
			t.Errorf("question %d: %+v", queryID, r)
		}
	}
	want := []room.SessionInfo{
		{ID: "a", Client: "a", Permission: room.ReadOnly, Metadata: []byte(`{"n":1}`)},
		{ID: "b", Client: "b", Permission: room.ReadWrite},
	}
	if !reflect.DeepEqual(replies[4].Sessions, want) {
		t.Errorf("%+v", replies[4].Sessions)
	}
	if len(grants) != 2 || grants[1].Permission != room.ReadOnly || string(grants[1].Metadata) != `{"n":1}` {
		t.Errorf("%+v", grants)
	}
	if closed != "e1 a" || len(replies[6].Sessions) != 0 {
		t.Error(closed, replies[6])
	}
}

// After several deaths, a replica records what kills its process, first the entry and then the item, so the next
// owner knows. That costs one note per entry, except for the fatal entry.
func TestItemsThatCrashTheProcessAreCounted(t *testing.T) {
	log := bombLog()
	tries := map[Place]int{}
	suspect := ID{}
	for deaths := range maxTries + 1 {
		f := NewReplica(PartitionCheckpoint{}, log, ReplicaConfig{Failures: Failures{tries, deathsBeforeRecording, suspect}})
		f.config.BeforeApply = func(e engine.Event) {
			if e.Kind == engine.Received && strings.Contains(string(e.Message.Document.Raw), "bomb") {
				runtime.Goexit() // nothing can recover from this, either
			}
		}
		log.begun, log.broken = nil, nil
		ended := make(chan struct{})
		go func() {
			defer close(ended)
			log.play(f)
		}()
		<-ended
		if want := []ID{{1, 1}, {1, 2}, {1, 3}}; !slices.Equal(log.begun, want) {
			t.Errorf("it has noted %v", log.begun)
		}
		suspect = log.begun[len(log.begun)-1]
		if deaths == 0 {
			if len(log.broken) != 0 {
				t.Errorf("it has counted items: %q", log.broken)
			}
			continue
		}
		var n int
		var place string
		last := log.broken[len(log.broken)-1]
		if _, err := fmt.Sscanf(last, "%s noted %d", &place, &n); err != nil || n != deaths {
			t.Fatal(last, err)
		}
		at, _ := ParsePlace(place)
		tries[at] = n
	}
	f := NewReplica(PartitionCheckpoint{}, log, ReplicaConfig{Failures: Failures{tries, deathsBeforeRecording, suspect}, BeforeApply: breaks(1)})
	if sent := strings.Join(log.play(f), "\n"); strings.Count(sent, "closed 1011") != 1 {
		t.Errorf("sent:\n%s", sent)
	}
}
