package main

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/weftsync/weft/integration/replay"
	"github.com/weftsync/weft/room"
	"github.com/weftsync/weft/room/protocol"
)

type silentSocket struct{}

func (silentSocket) Send(protocol.Frame)  {}
func (silentSocket) Close(protocol.Close) {}

// play sends the recording, up to a number of edits, as a new client of a new user. It does not wait between
// messages, but saves the room whenever the interval would have. It returns the number of edits.
func play(ctx context.Context, r replay.Recording, rooms *room.Manager, id string, interval time.Duration, most int64) (edits int64, err error) {
	grant := room.Grant{Permission: room.ReadWrite, Metadata: fmt.Appendf(nil, `{"subject":%q}`, replay.NewUUID())}
	session, err := rooms.Connect(ctx, id, room.ConnectOptions{Socket: silentSocket{}, Client: replay.NewUUID(), Grant: grant})
	if err != nil {
		return 0, err
	}
	defer session.Leave()
	before, err := rooms.Info(ctx, id)
	if err != nil {
		return 0, err
	}
	var due int64 // 0 while everything is saved
	for _, m := range r {
		if edits == most {
			break
		}
		if due != 0 && m.Ms >= due {
			if due, err = 0, rooms.Flush(ctx, id); err != nil {
				return 0, err
			}
		}
		session.Receive([]byte(m.Frame))
		if strings.Contains(m.Frame, `"documentPatches"`) {
			if edits++; due == 0 {
				due = m.Ms + interval.Milliseconds()
			}
		}
	}
	after, err := rooms.Info(ctx, id)
	if err != nil {
		return 0, err
	}
	if applied := after.Timestamp - before.Timestamp; applied != edits {
		return 0, fmt.Errorf("the room applied %d of %d edits", applied, edits)
	}
	return edits, rooms.Flush(ctx, id)
}
