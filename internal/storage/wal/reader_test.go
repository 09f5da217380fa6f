package wal

import (
	"bytes"
	"context"
	"fmt"
	"reflect"
	"testing"
	"testing/iotest"

	"github.com/weftsync/weft/internal/engine/document"
)

func TestReaderMissesNothingThatARunningNodeSavesMeanwhile(t *testing.T) {
	for _, later := range []int{0, 5} {
		n := newNode(t)
		must(t, n.tryStart(1<<10))
		live := n.room("a").add(1).save().add(30)
		saved := live.Checkpoint(live.snapshot(), live.Position())
		file := string(document.AppendJSON(nil, live.snapshot()))
		live.add(later)
		tails, err := readOnly(t.Context(), NewFolder(n.dir), 100)
		must(t, err)

		r, err := tails.Load(t.Context(), "a", true, func() (*document.Snapshot, error) {
			before := n.stored("a")
			if n.files["a"] != file {
				n.files["a"] = file
				saved()
			}
			return before, n.trim(t.Context(), trimAll)
		})
		must(t, err)
		if got := r.Snapshot.Len(); got != 31+later || r.Lost != nil {
			t.Errorf("the room has %d notes, want %d; lost: %v", got, 31+later, r.Lost)
		}
	}
}

type countedReads struct {
	Segments
	reads int
}

func (c *countedReads) Read(ctx context.Context, segment int64) ([]byte, error) {
	c.reads++
	return c.Segments.Read(ctx, segment)
}

func TestReaderCachesPartOfALargeLog(t *testing.T) {
	const rooms = 60
	n := newNode(t).start()
	for i := range rooms {
		n.room(fmt.Sprint(i)).add(5)
	}
	n.kill()
	memory := int64(len(n.content("*.wal")) / 4)
	from := &countedReads{Segments: NewFolder(n.dir)}
	tails, err := readOnly(t.Context(), from, memory)
	must(t, err)
	notes := 0
	for _, id := range tails.Rooms() {
		r, err := tails.Load(t.Context(), id, true, func() (*document.Snapshot, error) { return nil, nil })
		must(t, err)
		notes += r.Snapshot.Len()
		if tails.cache.size > memory {
			t.Fatalf("%d bytes of records are in memory, want at most %d", tails.cache.size, memory)
		}
	}
	if notes != 5*rooms || from.reads > 8 {
		t.Errorf("%d notes after %d reads", notes, from.reads)
	}
}

func TestStreamFindsTheSameRecordsAndCorruption(t *testing.T) {
	var whole []byte
	for seq := range int64(4) {
		whole = appendRecord(whole, kindEntry, seq, "room", []byte("body"))
	}
	segments := [][]byte{appendRecord(bytes.Clone(whole), kindEntry, 4, "room", make([]byte, 3*streamBuffer))}
	for at := range whole {
		damaged := bytes.Clone(whole)
		damaged[at] ^= 0x10
		segments = append(segments, damaged, whole[:at])
	}
	for i, data := range segments {
		var got []byte
		found, err := scanStream(iotest.OneByteReader(bytes.NewReader(data)), func(r record) { got = append(got, r.raw...) })
		must(t, err)
		want := scan(data, func(record) {})
		if found.size != len(data) || !bytes.Equal(got, intact(data, nil)) || !reflect.DeepEqual(found, want) {
			t.Errorf("segment %d: %d of %d bytes were read, %d are intact, and the flaw is %+v, want %+v", i, found.size, len(data), len(got), found, want)
		}
	}
}
