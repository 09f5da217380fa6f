package hosttest

import (
	"fmt"
	"time"

	"github.com/weftsync/weft/internal/wire"
	"github.com/weftsync/weft/room"
)

func testErase(x *fixture) {
	erase := func(closedFor time.Duration, g room.Guard) error {
		return x.host().Erase(x.ctx, x.room, closedFor, g)
	}
	x.fails(erase(time.Hour, room.Guard{}), room.ErrNoRoom)
	x.create(example)
	x.fails(erase(time.Hour, room.Guard{If: new(int64)}), room.ErrChanged)
	c, _ := x.connect("somebody", room.ReadWrite)
	x.must(erase(time.Hour, room.Guard{}))
	c.awaitClose(x, wire.CloseRoomDeleted)
	testMissing(x)
	x.must(erase(0, room.Guard{})) // it is deleted already

	c, session := x.connect("somebody who was offline", room.ReadWrite)
	defer session.Leave()
	session.Receive(fmt.Appendf(nil, `{"type":"reconnect","protocolVersion":%d,"lastTimestamp":7,"documentPatches":[{"a/B":{"_exists":true,"x":1}}]}`, wire.Version))
	c.awaitFrame(x, `"synced"`)
	x.is(x.state(), `{"a/B":{"_exists":false},"c/D":{"_exists":false}}`)
	x.write(`[{"a/B":{"_exists":true,"y":2}}]`)
	x.is(x.state("a/B"), `{"a/B":{"_exists":true,"y":2}}`)
}
