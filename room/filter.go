package room

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"math"
	"slices"
	"strconv"

	"github.com/weftsync/weft/internal/pieces"
	"github.com/weftsync/weft/room/protocol"
)

// PatchFilter vets a session's change to its room's document before anyone else sees it. patches is
// the list as the client sent it and is valid only during the call. The returned list is applied in
// its place; it may be the same list, a different one, or empty. If the filter returns an error, no
// patches are applied. The client gets an ack, followed by the actual state of every component it
// tried to change, so that it displays that state.
//
// The filter blocks only that session's messages. The context ends after Config.AuthorizeTimeout.
// The filter is not called for backend writes through [Host.Write]. Nor is it called for read-only
// sessions, except during an outage in which a cluster cannot confirm the permission.
type PatchFilter func(ctx context.Context, s SessionInfo, patches json.RawMessage) (json.RawMessage, error)

// vet returns the message to apply in place of a patch or reconnect.
//
// The room ignores a reader's patches anyway. They are stripped here if they are too long to be
// worth forwarding, or if there is a filter: the session might be a writer by the time they reach
// the room, and they would be applied unfiltered.
func (in *Inbound) vet(s InboundSession, parser *protocol.Parser, text []byte, m *protocol.Message) ([]byte, *protocol.Message, error) {
	_, remote := s.(RemoteSession)
	filtered := in.config.FilterPatch != nil && len(m.Document.Patches) > 0
	if (filtered || remote && len(text) >= longMessage) && in.isReader(s) {
		m.Presence.Raw = keysOnly(&m.Presence)
		text = rewrite(m, &protocol.List{Raw: []byte("[]")})
		m, err := in.parse(parser, text)
		return text, m, err
	}
	if filtered {
		return in.filter(s, parser, text, m)
	}
	return text, m, nil
}

// keysOnly returns the text of l without any field but _exists, or nil if l has no patches. That is
// all that the room needs of a reader's presence.
func keysOnly(l *protocol.List) []byte {
	if len(l.Patches) == 0 {
		return nil
	}
	for _, patch := range l.Patches {
		for i := range patch {
			p := &patch[i]
			p.Fields = slices.DeleteFunc(p.Fields, func(f protocol.Field) bool { return p.Exists == protocol.Updates || !isExists(f) })
		}
	}
	return encodePatches(l.Patches)
}

// isReader reports whether a session is known to be read-only. Stripping the edit of a session that
// has just become a writer would lose it.
func (in *Inbound) isReader(s InboundSession) bool {
	info, err := s.Info()
	if remote, ok := s.(RemoteSession); ok && err == nil && info.Permission != ReadWrite {
		if err = remote.SyncGrant(in.ctx); err == nil {
			info, err = s.Info()
		}
	}
	return err == nil && info.Permission != ReadWrite
}

// filter runs a message through the filter and returns the message to apply.
func (in *Inbound) filter(s InboundSession, parser *protocol.Parser, text []byte, m *protocol.Message) ([]byte, *protocol.Message, error) {
	info, err := s.Info()
	if err != nil { // the session has left
		return text, m, nil
	}
	patches, err := in.askFilter(info, m.Document.Raw)
	if err == nil && bytes.Equal(patches, m.Document.Raw) {
		return text, m, nil
	}
	instead := &protocol.List{Raw: []byte("[]")}
	if err == nil && len(patches) > 0 {
		var checked *protocol.Message
		if checked, err = ParsePatches(patches, in.config.Limits); err == nil {
			instead = &checked.Document
		}
	}
	if err != nil {
		in.config.Logger.Info("a change was refused by the filter", "room", info.Room, "session", info.ID, "client", info.Client)
	}
	text = rewrite(m, instead)
	m, err = in.parse(parser, text)
	return text, m, err
}

// askFilter calls the filter and recovers if it panics.
func (in *Inbound) askFilter(info SessionInfo, patches []byte) (_ json.RawMessage, err error) {
	ctx, cancel := context.WithTimeout(in.ctx, in.config.AuthorizeTimeout)
	defer cancel()
	defer func() {
		if p := recover(); p != nil {
			// Omit the panic value: it may quote the document.
			in.config.Logger.Error("the filter panicked", "room", info.Room, "session", info.ID, "panic", fmt.Sprintf("%T", p))
			err = fmt.Errorf("the filter panicked: %T", p)
		}
	}()
	return in.config.FilterPatch(ctx, info, patches)
}

// rewrite returns m with its patches replaced. The new message makes the room send the sender the
// actual state of everything named in the original or the replacement patches.
func rewrite(m *protocol.Message, patches *protocol.List) []byte {
	b := pieces.Make(len(patches.Raw) + len(m.Presence.Raw) + 256)
	if m.Kind == protocol.Reconnect {
		b = append(b, `{"type":"reconnect"`...)
		b = appendNumber(b, "lastTimestamp", m.LastTimestamp)
		b = appendNumber(b, "protocolVersion", m.ProtocolVersion)
	} else {
		b = append(b, `{"type":"patch"`...)
		if m.ID != nil {
			b = append(append(b, `,"messageId":`...), m.ID...)
		}
	}
	b = pieces.Append(append(b, `,"documentPatches":`...), patches.Raw)
	if m.Presence.Raw != nil {
		b = pieces.Append(append(b, `,"ephemeralPatches":`...), m.Presence.Raw)
	}
	if m.CorrectAll {
		b = append(b, tellAll...)
	}
	b = append(b, `,"weft:tell":[`...)
	for i, patch := range slices.Concat(m.Document.Patches, patches.Patches, m.Correct.Patches) {
		b = append(comma(b, i == 0), '{')
		for k := range patch {
			b = append(append(comma(b, k == 0), patch[k].Key...), ":{"...)
			for n := range patch[k].Fields {
				b = append(append(comma(b, n == 0), patch[k].Fields[n].Name...), ":0"...)
			}
			b = append(b, '}')
		}
		b = append(b, '}')
	}
	return append(b, "]}"...)
}

func appendNumber(b []byte, name string, n float64) []byte {
	if math.IsNaN(n) {
		return b
	}
	b = append(append(append(b, `,"`...), name...), `":`...)
	return strconv.AppendFloat(b, n, 'f', -1, 64)
}
