package replog

import (
	"encoding/json"
	"math"
	"reflect"
	"slices"
	"testing"

	"github.com/weftsync/weft/cluster/internal/format"
	"github.com/weftsync/weft/internal/wire"
	"github.com/weftsync/weft/room"
)

func someBundle() Bundle {
	return Bundle{
		Owner: "n.1", Partition: 270, Epoch: 1 << 50, Upto: ID{1 << 41, 7}, Confirmed: math.MaxUint64, Expected: 3,
		Outputs: []Output{
			{ID: ID{1, 2}, Room: "日本", To: "s", Joined: true, timestamp: 5},
			{ID: ID{1, 2}, Room: "r", Except: "s", Frame: wire.NewFrame([]byte(`{"type":"patch"}`)), timestamp: 6, Edit: true},
			{ID: ID{1, 3}, Room: "r", Frame: wire.NewFrame([]byte(`{}`)).AsSoft()},
			{ID: ID{1, 3}, Room: "r", To: "s", Close: &wire.Close{Code: 1008, Reason: "no"}},
			{ID: ID{1, 3}, Room: "r", To: "s", Grant: &room.Grant{Permission: room.ReadOnly, Role: "teacher", Metadata: json.RawMessage(`{"a":1}`)}},
			{ID: ID{1, 4}, Room: "r", Reply: &Reply{QueryID: 9, Found: true, Sessions: []room.SessionInfo{{ID: "s", Client: "c", Permission: room.ReadWrite, Role: "student", Metadata: json.RawMessage(`1`)}}}},
			{ID: ID{1, 4}, Room: "r", Reply: &Reply{QueryID: 10}},
			{ID: ID{1, 5}, Room: "r", To: "s", DiffPending: true},
			{ID: ID{1, 5}, Room: "r", skipped: true, skippedFrom: 6, timestamp: 1 << 50},
			{Room: "r", To: "s", Late: true, Frame: wire.NewFrame([]byte(`{}`))},
		},
	}
}

func TestBundleRoundTrip(t *testing.T) {
	want := someBundle()
	data := EncodeBundle(&want, format.Newest)
	got, err := ParseBundle(data)
	if err != nil || !reflect.DeepEqual(*got, want) {
		t.Fatalf("%v\n got %+v\nwant %+v", err, got, want)
	}
	for n := range data {
		if _, err := ParseBundle(data[:n]); err == nil {
			t.Errorf("the first %d of %d bytes are a bundle", n, len(data))
		}
	}
	want.Partition = Partitions
	if _, err := ParseBundle(EncodeBundle(&want, format.Newest)); err == nil {
		t.Error("an unknown partition is accepted")
	}
}

func FuzzParseBundle(f *testing.F) {
	b := someBundle()
	f.Add(EncodeBundle(&b, format.Newest))
	f.Fuzz(func(t *testing.T, data []byte) {
		b, err := ParseBundle(data)
		if err != nil {
			return
		}
		again, err := ParseBundle(EncodeBundle(b, format.Newest))
		if err != nil || !slices.Equal(EncodeBundle(again, format.Newest), EncodeBundle(b, format.Newest)) {
			t.Errorf("%v: %+v, %+v", err, again, b)
		}
	})
}

func TestPartitionCheckpointRoundTrip(t *testing.T) {
	want := PartitionCheckpoint{
		Edges: map[string]edgeMark{"a.1": {Number: 5}, "b.2": {Number: math.MaxUint64, Gone: 1700000000000}},
		Lost:  ID{1700000000000, 3},
	}
	data := want.Encode(format.Newest)
	var got PartitionCheckpoint
	if _, err := got.Parse(data); err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("%v, %v", got, err)
	}
	if _, err := got.Parse(nil); err != nil || len(got.Edges) != 0 || got.Lost != (ID{}) {
		t.Errorf("%v, %v", got, err)
	}
	if _, err := got.Parse(data[:len(data)-1]); err == nil {
		t.Error("a part of it can be read")
	}
}
