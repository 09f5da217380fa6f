package driver

import (
	"bytes"
	"context"
	"encoding/json"
	"slices"

	"github.com/weftsync/weft/internal/engine"
	"github.com/weftsync/weft/internal/engine/patch"
	"github.com/weftsync/weft/internal/wire"
)

// PatchFilter checks a change before anyone else sees it. Its alias in package room states the contract.
type PatchFilter func(ctx context.Context, s engine.SessionInfo, patches json.RawMessage) (json.RawMessage, error)

// screen returns the message to apply in place of a patch or reconnect.
//
// The room ignores a reader's patches anyway. They are stripped here if they are too long to be
// worth forwarding, or if there is a filter: the session might be a writer by the time they reach
// the room, and they would be applied unfiltered.
func (in *Inbound) screen(s InboundSession, parser *wire.Parser, text []byte, m *wire.Message) ([]byte, *wire.Message, error) {
	_, remote := s.(RemoteSession)
	filtered := in.config.FilterPatch != nil && len(m.Document.Patches) > 0
	if (filtered || remote && len(text) >= longMessage) && in.isReader(s) {
		m.Presence.Raw, m.Expect.Raw = patch.KeysOnly(&m.Presence), nil
		text = patch.Rewrite(m, &wire.List{Raw: []byte("[]")})
		m, err := in.parse(s, parser, text)
		return text, m, err
	}
	if filtered {
		return in.filter(s, parser, text, m)
	}
	return text, m, nil
}

// isReader reports whether a session is known to be read-only. Stripping the edit of a session that
// has just become a writer would lose it.
func (in *Inbound) isReader(s InboundSession) bool {
	info, err := s.Info()
	if remote, ok := s.(RemoteSession); ok && err == nil && info.Permission != engine.ReadWrite {
		if err = remote.SyncGrant(in.ctx); err == nil {
			info, err = s.Info()
		}
	}
	return err == nil && info.Permission != engine.ReadWrite
}

// filter runs a message through the filter and returns the message to apply.
func (in *Inbound) filter(s InboundSession, parser *wire.Parser, text []byte, m *wire.Message) ([]byte, *wire.Message, error) {
	info, err := s.Info()
	if err != nil { // the session has left
		return text, m, nil
	}
	edits := m.Document
	marks := patch.TakeMarks(&edits) // they are no edits, and a filter could refuse them as deletions
	if slices.ContainsFunc(marks, func(p wire.ComponentPatch) bool { return p.Exists != wire.Deletes || len(p.Fields) > 1 }) {
		edits, marks = m.Document, nil // a room of an edition without marks would pass that content on
	}
	if len(edits.Patches) == 0 {
		return text, m, nil
	}
	patches, err := in.callFilter(info, edits.Raw)
	if err == nil && bytes.Equal(patches, edits.Raw) {
		return text, m, nil
	}
	instead := &wire.List{Raw: []byte("[]")}
	if err == nil && len(patches) > 0 {
		var checked *wire.Message
		if checked, err = patch.Parse(patches, in.config.Limits); err == nil {
			instead = &checked.Document
		}
	}
	if err != nil {
		in.config.Logger.Info("a change was refused by the filter", "room", info.Room, "session", info.ID, "client", info.Client)
	}
	if marks != nil && len(instead.Patches) > 0 {
		instead.Patches[0] = slices.Concat(instead.Patches[0], marks)
		patch.Reencode(instead)
	}
	text = patch.Rewrite(m, instead)
	m, err = in.parse(s, parser, text)
	return text, m, err
}

// callFilter calls the filter and recovers if it panics.
func (in *Inbound) callFilter(info engine.SessionInfo, patches []byte) (_ json.RawMessage, err error) {
	ctx, cancel := context.WithTimeout(in.ctx, in.config.AuthorizeTimeout)
	defer cancel()
	defer func() {
		if p := recover(); p != nil {
			err = LogPanic(in.config.Logger.With("room", info.Room, "session", info.ID), "the filter", p)
		}
	}()
	return in.config.FilterPatch(ctx, info, patches)
}
