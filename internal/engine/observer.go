package engine

import (
	"encoding/json"
	"slices"
	"strconv"
	"unicode/utf8"

	"github.com/weftsync/weft/internal/engine/meta"
	"github.com/weftsync/weft/internal/engine/output"
	"github.com/weftsync/weft/internal/engine/patch"
	"github.com/weftsync/weft/internal/wire"
)

// observers is a list of hidden read-only sessions: programs that follow a room. An observer receives membership
// updates in order with its other messages, so it can attribute every change, even if the client
// left right after making it:
//
//	{"type":"sessions","joined":[{"clientId":"…","metadata":…}]}
//	{"type":"sessions","left":"…"}
//	{"type":"author","subject":"…","onBehalfOf":"…","timestamp":…}
//
// When the observer joins, the first message lists every session that has metadata. It is also sent
// when a session joins with metadata or its metadata changes (null if cleared). The second is sent
// when a client's last session leaves. The third precedes the changes up to its timestamp, if they have a subject.
type observers []*session

func (x *session) observes() bool { return IsHidden(x.id) && x.grant.Permission == ReadOnly }

// sendJoined tells the observers about some sessions.
func (to observers) sendJoined(out *output.Outbox, others ...*session) {
	if len(to) == 0 || len(others) == 0 {
		return
	}
	b := append(wire.Begin(256), `{"type":"sessions","joined":[`...)
	for i, x := range others {
		b = append(append(patch.Comma(b, i == 0), `{"clientId":`...), x.client.quoted...)
		b = append(b, `,"metadata":`...)
		if json.Valid(x.grant.Metadata) && utf8.Valid(x.grant.Metadata) { // the application may have supplied anything
			b = append(b, x.grant.Metadata...)
		} else {
			b = append(b, "null"...)
		}
		b = append(b, '}')
	}
	frame := wire.Seal(append(b, "]}"...))
	for _, x := range to {
		out.Send(x.id, frame)
	}
}

// sendAuthor tells the observers who has made the current event's changes, ahead of those changes.
func (to observers) sendAuthor(out *output.Outbox, a meta.Author, timestamp int64) {
	if a.Subject == "" && a.User == "" {
		return
	}
	b := wire.AppendQuoted(append(wire.Begin(128), `{"type":"author","subject":`...), a.Subject)
	b = wire.AppendQuoted(append(b, `,"onBehalfOf":`...), a.User)
	frame := wire.Seal(append(strconv.AppendInt(append(b, `,"timestamp":`...), timestamp, 10), '}'))
	var first output.Outbox
	for _, x := range to {
		first.Send(x.id, frame)
	}
	out.Effects = slices.Insert(out.Effects, 0, first.Effects...)
}

// sendLeft tells the observers that a client has left.
func (to observers) sendLeft(out *output.Outbox, c *client) {
	if len(to) == 0 {
		return
	}
	b := append(wire.Begin(len(c.quoted)+32), `{"type":"sessions","left":`...)
	frame := wire.Seal(append(append(b, c.quoted...), '}'))
	for _, x := range to {
		out.Send(x.id, frame)
	}
}

// announceJoin tells the observers about a new session, and a new observer about the existing sessions.
func (r *roster) announceJoin(out *output.Outbox, x *session) {
	if x.grant.Metadata != nil {
		slices.DeleteFunc(slices.Clone(r.observers), func(other *session) bool { return other == x }).sendJoined(out, x)
	}
	if !x.observes() {
		return
	}
	var others []*session
	for _, c := range r.clients {
		for _, other := range c.sessions {
			if other.grant.Metadata != nil {
				others = append(others, other)
			}
		}
	}
	slices.SortStableFunc(others, func(a, b *session) int { return slices.Compare(a.client.quoted, b.client.quoted) }) // keep replays deterministic
	observers{x}.sendJoined(out, others...)
}
