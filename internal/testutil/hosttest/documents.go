package hosttest

import (
	"encoding/json"
	"fmt"
	"strings"
	"time"

	"github.com/weftsync/weft/internal/driver"
	"github.com/weftsync/weft/internal/wire"
	"github.com/weftsync/weft/room"
)

func testMissing(x *fixture) {
	_, err := x.host().Info(x.ctx, x.room)
	x.fails(err, room.ErrNoRoom)
	_, err = x.host().Document(x.ctx, x.room)
	x.fails(err, room.ErrNoRoom)
	_, err = x.host().Write(x.ctx, x.room, room.Write{Patches: json.RawMessage(`[{"a":{"_exists":true}}]`)})
	x.fails(err, room.ErrNoRoom)
	x.fails(x.host().Delete(x.ctx, x.room, time.Hour), room.ErrNoRoom)
}

func testWrite(x *fixture) {
	x.create("")
	c, session := x.connect("somebody", room.ReadWrite)
	defer session.Leave()
	first := x.write(`[{"a/B":{"_exists":true,"x":1}},{"a/B":{"y":2}}]`) // 1, or from the clock
	second, third := first+1, first+2
	c.awaitFrame(x, fmt.Sprintf(`"clientId":"server","documentPatches":[{"a/B":{"_exists":true,"x":1}},{"a/B":{"y":2}}],"timestamp":%d`, first))
	session.Receive([]byte(`{"type":"patch","messageId":"m","documentPatches":[{"a/B":{"x":3}}]}`))
	c.awaitFrame(x, fmt.Sprintf(`"messageId":"m","timestamp":%d`, second))
	x.is(x.state(), `{"a/B":{"_exists":true,"x":3,"y":2}}`)
	_, err := x.host().Write(x.ctx, x.room, room.Write{Patches: json.RawMessage(`[{"a/B":{"x":4}}]`), If: &first})
	x.fails(err, room.ErrChanged)
	n, err := x.host().Write(x.ctx, x.room, room.Write{Patches: json.RawMessage(`[{"a/B":{"x":4}}]`), If: &second, Client: "a \"robot\""})
	x.must(err)
	if n != third {
		x.Errorf("timestamp %d", n)
	}
	_, err = x.host().Write(x.ctx, x.room, room.Write{Patches: json.RawMessage(`[{"a/B":{"x":5}}]`), If: &second, Keys: []string{"c", "a/B"}})
	x.fails(err, room.ErrChanged)
	c.awaitFrame(x, fmt.Sprintf(`"clientId":"a \"robot\"","documentPatches":[{"a/B":{"x":4}}],"timestamp":%d`, third))
	if n := x.write(`[]`); n != third {
		x.Errorf("nothing has timestamp %d", n)
	}
	n, err = x.host().Write(x.ctx, x.room, room.Write{Patches: json.RawMessage(`[]`), If: &second, Keys: []string{"c"}})
	x.must(err)
	if n != third {
		x.Errorf("timestamp %d, though c has not changed", n)
	}
	info, err := x.host().Info(x.ctx, x.room)
	x.must(err)
	if info.ID != x.room || info.Timestamp != third || info.Keys != 1 || info.Sessions != 1 || info.Bytes <= 0 || info.LastChange == nil || time.Since(*info.LastChange) > time.Minute {
		x.Errorf("%+v", info)
	}
}

func testBadWrites(x *fixture) {
	x.create("")
	for patches, place := range map[string]string{
		`{}`:                          "documentPatches",
		`[1]`:                         "documentPatches[0]",
		`[{"a":1}]`:                   `["a"]`,
		`[`:                           "JSON",
		``:                            "JSON",
		`[],"ephemeralPatches":[{}]`:  "JSON",
		`[{"a":{"_exists":true}}] []`: "JSON",
	} {
		_, err := x.host().Write(x.ctx, x.room, room.Write{Patches: json.RawMessage(patches)})
		x.fails(err, room.ErrBadPatch)
		if err != nil && !strings.Contains(err.Error(), place) {
			x.Errorf("%q: %v", patches, err)
		}
	}
	x.is(x.state(), `{}`)
}

func testKeyedWrites(x *fixture) {
	x.create("")
	w := room.Write{Patches: json.RawMessage(`[{"a":{"_exists":true,"n":1}}]`), Key: "k"}
	first, err := x.host().Write(x.ctx, x.room, w)
	x.must(err)
	second := x.write(`[{"a":{"n":2}}]`)
	again, err := x.host().Write(x.ctx, x.room, w)
	x.must(err)
	if first != second-1 || again != first {
		x.Errorf("timestamps %d and %d", first, again)
	}
	w.Patches = json.RawMessage(`[{"a":{"_exists":true,"n":3}}]`)
	_, err = x.host().Write(x.ctx, x.room, w)
	x.fails(err, room.ErrKeyReused)
	x.is(x.state(), `{"a":{"_exists":true,"n":2}}`)
}

func testLarge(x *fixture) {
	x.create("")
	long := strings.Repeat("é", 400_000)
	x.write(fmt.Sprintf(`[{"long":{"_exists":true,"text":%q},"short":{"_exists":true,"n":1}}]`, long))
	x.is(x.state("short", "none"), `{"short":{"_exists":true,"n":1}}`)
	x.is(x.state(), fmt.Sprintf(`{"long":{"_exists":true,"text":%q},"short":{"_exists":true,"n":1}}`, long))
}

const example = `{"timestamp":7,"state":{"a/B":{"_exists":true,"x":1},"c/D":{"_exists":false}},"timestamps":{"a/B":{"_exists":3,"x":7},"c/D":{"_exists":5}}}`

func testCreate(x *fixture) {
	x.create(example)
	s, err := x.host().Document(x.ctx, x.room)
	x.must(err)
	x.is(text(x, s), example)
	_, err = x.host().Create(x.ctx, x.room, nil)
	x.fails(err, room.ErrExists)
	if n := x.write(`[{"a/B":{"x":2}}]`); n < 1e12 {
		x.Errorf("timestamp %d, which the room may have issued after the snapshot was taken", n)
	}
}

// Timestamps may be omitted, and a joining client still gets the whole document.
func testCreateWithoutTimestamps(x *fixture) {
	x.create(`{"timestamp":0,"state":{"a/B":{"_exists":true,"x":1,"y":2},"c/D":{"_exists":false},"e/F":{"z":3}},"timestamps":{"a/B":{"_exists":0,"y":0}}}`)
	c, session := x.connect("somebody", room.ReadWrite)
	defer session.Leave()
	session.Receive(fmt.Appendf(nil, `{"type":"reconnect","protocolVersion":%d,"lastTimestamp":0}`, wire.Version))
	c.awaitFrame(x, `"a/B":{"_exists":true,"x":1,"y":2},"c/D":{"_exists":false},"e/F":{"z":3,"_exists":true}}],"timestamp":1`)
}

// A session that was waiting in an empty room gets the document that the room is created with.
func testCreateIsBroadcast(x *fixture) {
	c := &client{changed: make(chan struct{})}
	id := driver.NewHiddenSessionID()
	session, err := x.host().Connect(x.ctx, x.room, room.ConnectOptions{ID: id, Socket: c, Client: id, Grant: room.Grant{Permission: room.ReadOnly}})
	x.must(err)
	defer session.Leave()
	x.create(example)
	c.awaitFrame(x, `"documentPatches":[{"a/B":{"_exists":true,"x":1}}],"timestamp":7`)
}

func testRestore(x *fixture) {
	restorer := x.host()
	to, err := room.ParseSnapshot([]byte(`{"timestamp":0,"state":{"same":{"n":1.0},"other":{"id":1285704473650888701,"y":2},"new":{"n":3}}}`))
	x.must(err)
	_, err = restorer.Restore(x.ctx, x.room, room.Restore{Document: to})
	x.fails(err, room.ErrNoRoom)
	x.create("")
	first := x.write(`[{"same":{"_exists":true,"n":1},"other":{"_exists":true,"id":1285704473650888702,"y":2},"old":{"_exists":true},"SINGLETON/s":{"_exists":true}}]`)
	c, session := x.connect("somebody", room.ReadWrite)
	defer session.Leave()
	restores := func(r room.Restore, want room.Restored) {
		x.Helper()
		r.Document = to
		got, err := restorer.Restore(x.ctx, x.room, r)
		if err != nil || got != want {
			x.Errorf("%+v and %v, want %+v", got, err, want)
		}
	}
	restores(room.Restore{DryRun: true, Key: "k"}, room.Restored{Timestamp: first, Created: 1, Changed: 1, Deleted: 1})
	for range 2 {
		restores(room.Restore{Key: "k"}, room.Restored{Timestamp: first + 1, Created: 1, Changed: 1, Deleted: 1})
	}
	c.awaitFrame(x, fmt.Sprintf(`[{"old":{"_exists":false}},{"other":{"_exists":true,"id":1285704473650888701,"y":2},"new":{"_exists":true,"n":3}}],"timestamp":%d`, first+1))
	restores(room.Restore{}, room.Restored{Timestamp: first + 1})
	x.is(x.state("SINGLETON/s"), `{"SINGLETON/s":{"_exists":true}}`)
}

func testDelete(x *fixture) {
	x.create(example)
	c, _ := x.connect("somebody", room.ReadOnly)
	x.must(x.host().Delete(x.ctx, x.room, time.Hour))
	c.awaitClose(x, wire.CloseRoomDeleted)
	testMissing(x)
	_, err := x.host().Connect(x.ctx, x.room, room.ConnectOptions{Socket: c, Client: "somebody", Grant: room.Grant{Permission: room.ReadWrite}})
	x.wantRefused(err, room.ErrDeleted, wire.CloseRoomDeleted)
}

func testGuards(x *fixture) {
	create, remove := room.Guard{Key: "create"}, room.Guard{Key: "delete"}
	x.fails(x.host().DeleteGuarded(x.ctx, x.room, time.Hour, remove), room.ErrNoRoom)
	_, err := x.host().CreateGuarded(x.ctx, x.room, nil, create)
	x.must(err)
	createsAgain := func() {
		x.Helper()
		if info, err := x.host().CreateGuarded(x.ctx, x.room, nil, create); err != nil || info.ID != x.room || info.Timestamp != 0 || info.Keys != 0 {
			x.Errorf("%+v and %v, want the first answer", info, err)
		}
	}
	now := x.write(`[{"a":{"_exists":true}}]`)
	createsAgain()
	x.fails(x.host().DeleteGuarded(x.ctx, x.room, time.Hour, room.Guard{If: new(int64)}), room.ErrChanged)
	x.fails(x.host().DeleteGuarded(x.ctx, x.room, time.Hour, create), room.ErrKeyReused)
	x.is(x.state(), `{"a":{"_exists":true}}`)
	remove.If = &now
	for range 2 {
		x.must(x.host().DeleteGuarded(x.ctx, x.room, time.Hour, remove))
	}
	createsAgain()
	testMissing(x)
	x.create(example)
	x.must(x.host().DeleteGuarded(x.ctx, x.room, time.Hour, remove))
	x.is(x.state("a/B"), `{"a/B":{"_exists":true,"x":1}}`)
}

// A returning client learns what was deleted and what is new.
func testDeletedAndRecreated(x *fixture) {
	x.create(example)
	x.must(x.host().Delete(x.ctx, x.room, time.Hour))
	x.create(`{"timestamp":1,"state":{"new":{"_exists":true,"n":1}},"timestamps":{"new":{"_exists":1,"n":1}}}`)
	c, session := x.connect("somebody", room.ReadWrite)
	defer session.Leave()
	session.Receive(fmt.Appendf(nil, `{"type":"reconnect","protocolVersion":%d,"lastTimestamp":7}`, wire.Version))
	c.awaitFrame(x, `"a/B":{"_exists":false}`)
	c.awaitFrame(x, `"new":{"_exists":true,"n":1}`)
	c.awaitFrame(x, `"synced"`)
	x.must(x.host().Delete(x.ctx, x.room, 0))
	c.awaitClose(x, wire.CloseRoomDeleted)
	d, session := x.connect("somebody else", room.ReadWrite) // a TTL of 0 blocks no one
	session.Receive([]byte(`{"type":"patch","messageId":"m","documentPatches":[{"b":{"_exists":true}}]}`))
	d.awaitFrame(x, `"messageId":"m"`)
	session.Leave()
	x.is(x.state("b"), `{"b":{"_exists":true}}`)
}
