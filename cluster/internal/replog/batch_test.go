package replog

import (
	"encoding/json"
	"reflect"
	"testing"
	"time"

	"github.com/weftsync/weft/cluster/internal/format"
	"github.com/weftsync/weft/internal/engine"
	"github.com/weftsync/weft/room"
)

func TestBatchRoundTrip(t *testing.T) {
	want := Batch{Edge: "node.1", Number: 300, limits: engine.InEdition(room.Limits{MaxDocumentBytes: 1 << 40, MaxPresenceBytes: 1 << 20, MaxSessions: 1, TombstoneTTL: time.Hour}, format.Newest), Items: []Item{
		{Kind: ItemJoin, Room: "r", Session: "s", Client: "c", Grant: room.Grant{Permission: room.ReadWrite, Role: "teacher", Metadata: json.RawMessage(`{"a":1}`)}},
		{Kind: ItemMessage, Room: "日本", Session: "s", Text: []byte(`{"type":"patch"}`)},
		{Kind: ItemRegrant, Room: "r", Session: "s", Grant: room.Grant{Permission: room.ReadOnly, Role: engine.SameRole}},
		{Kind: ItemLeave, Room: "r", Session: "s"},
		{Kind: ItemEdgeGone, Session: "node.0"},
	}}
	data := EncodeBatch(&want, format.Newest)
	got, err := ParseBatch(data)
	if err != nil || !reflect.DeepEqual(got, want) {
		t.Fatalf("%v\n got %+v\nwant %+v", err, got, want)
	}
	for n := range data {
		if _, err := ParseBatch(data[:n]); err == nil {
			t.Errorf("the first %d of %d bytes are a batch", n, len(data))
		}
	}
	if _, err := ParseBatch(append(data, 0)); err == nil {
		t.Error("a batch may be followed by more")
	}
}

func FuzzParseBatch(f *testing.F) {
	f.Add(EncodeBatch(&Batch{Edge: "e", Number: 1, Items: []Item{{Kind: ItemLeave, Room: "r", Session: "s"}}}, format.Newest))
	f.Fuzz(func(t *testing.T, data []byte) {
		b, err := ParseBatch(data)
		if err != nil {
			return
		}
		again, err := ParseBatch(EncodeBatch(&b, format.Newest))
		if err != nil || !reflect.DeepEqual(again, b) {
			t.Errorf("%v: %+v, %+v", err, again, b)
		}
	})
}

func TestIDs(t *testing.T) {
	for _, id := range []ID{{}, {1, 2}, {1 << 60, 9}} {
		if got, err := ParseID(id.String()); err != nil || got != id {
			t.Errorf("%v: %v, %v", id, got, err)
		}
	}
	for _, s := range []string{"", "1", "-", "1-", "-1", "a-1", "1-1-1", "$"} {
		if id, err := ParseID(s); err == nil {
			t.Errorf("%q is %v", s, id)
		}
	}
	if (ID{1, 2}).After(ID{1, 2}) || !(ID{2, 0}).After(ID{1, 9}) || !(ID{1, 3}).After(ID{1, 2}) {
		t.Error("ids are out of order")
	}
}

func TestOldBatchesAreRead(t *testing.T) {
	const (
		start   = "\x01e\x01\x00\x00\x00\x00\x02" // the edge, its number, four limits, and two items
		session = "\x01r\x01s"
	)
	regrant := string(byte(ItemRegrant)) + session + "\x09readwrite"
	writer := func(role, subject string) room.Grant {
		return room.Grant{Permission: room.ReadWrite, Role: role, Subject: subject}
	}
	// Without roles, a new token ends the role of the last one, but a change by the API does not.
	for data, want := range map[string][2]Item{
		"\x01" + start + regrant + "\x00\x00" + regrant + "\x00\x01": {
			{Grant: writer("", "")}, {Grant: writer(engine.SameRole, ""), QueryID: 1},
		},
		"\x02" + start + regrant + "\x00\x03ada\x00" + regrant + "\x00\x00\x01": {
			{Grant: writer("", "ada")}, {Grant: writer(engine.SameRole, ""), QueryID: 1},
		},
		"\x03" + start + regrant + "\x01a\x00\x03ada\x00" + string(byte(itemPendingRole)) + "\x01b" + regrant + "\x00\x00\x00\x01": {
			{Grant: writer("a", "ada")}, {Grant: writer("", ""), QueryID: 1, PendingRole: "b"},
		},
	} {
		for i := range want {
			want[i].Kind, want[i].Room, want[i].Session = ItemRegrant, "r", "s"
		}
		if b, err := ParseBatch([]byte(data)); err != nil || !reflect.DeepEqual(b.Items, want[:]) {
			t.Errorf("version %d: %+v, %v", data[0], b.Items, err)
		}
	}
}
