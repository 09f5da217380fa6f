package main

import (
	"fmt"
	"strings"
	"time"

	"github.com/weftsync/weft/integration/replay"
	"github.com/weftsync/weft/room"
	"github.com/weftsync/weft/room/history"
	"github.com/weftsync/weft/room/protocol"
	"github.com/weftsync/weft/store/archive"
	"github.com/weftsync/weft/store/archive/folder"
)

// historyNode is one node in this process, with an archive in a folder.
type historyNode struct {
	*trial
	recording replay.Recording
	backend   *folder.Backend
	archive   *archive.Archive
	manager   *room.Manager
	history   *history.History
}

func startHistoryNode(t *trial) *historyNode {
	recording, err := replay.OneUser()
	t.check(err)
	h := &historyNode{trial: t, recording: recording}
	h.backend, err = folder.Create(t.tempDir())
	t.check(err)
	_, err = archive.Init(t.ctx, archive.Config{Backend: h.backend})
	t.check(err)
	h.archive, err = archive.Open(t.ctx, archive.Config{Backend: h.backend})
	t.check(err)
	single, err := h.archive.Single(t.ctx, archive.SingleConfig{Name: "bench"})
	t.check(err)
	h.manager = room.NewManager(room.Config{Storage: single, SaveInterval: time.Hour})
	t.cleanup(func() { // the folder is removed anyway
		_ = h.manager.CloseAll(t.ctx, protocol.CloseRestart)
		_ = single.Close(t.ctx)
	})
	h.history, err = h.manager.History()
	t.check(err)
	return h
}

type silentSocket struct{}

func (silentSocket) Send(protocol.Frame)  {}
func (silentSocket) Close(protocol.Close) {}

// play sends the recording, up to a number of edits, as a new client of a new user. It does not wait between
// messages, but saves the room whenever the interval would have. It returns the number of edits.
func (h *historyNode) play(r replay.Recording, id string, limit int64) (edits int64) {
	grant := room.Grant{Permission: room.ReadWrite, Metadata: fmt.Appendf(nil, `{"subject":%q}`, replay.NewUUID())}
	session, err := h.manager.Connect(h.ctx, id, room.ConnectOptions{Socket: silentSocket{}, Client: replay.NewUUID(), Grant: grant})
	h.check(err)
	defer session.Leave()
	timestamp := func() int64 {
		info, err := h.manager.Info(h.ctx, id)
		h.check(err)
		return info.Timestamp
	}
	var first int64 // the timestamp of the first edit, which may jump
	var due int64   // 0 while everything is saved
	for _, m := range r {
		if edits == limit {
			break
		}
		if due != 0 && m.Ms >= due {
			h.check(h.manager.Flush(h.ctx, id))
			due = 0
		}
		session.Receive([]byte(m.Frame))
		if strings.Contains(m.Frame, `"documentPatches"`) {
			if edits++; due == 0 {
				due = m.Ms + h.interval.Milliseconds()
			}
			if edits == 1 {
				first = timestamp()
			}
		}
	}
	if applied := timestamp() - first + 1; edits > 0 && applied != edits {
		h.failf("the room applied %d of %d edits", applied, edits)
	}
	h.check(h.manager.Flush(h.ctx, id))
	return edits
}
