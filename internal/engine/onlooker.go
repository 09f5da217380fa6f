package engine

import (
	"encoding/json"
	"slices"
	"unicode/utf8"

	"github.com/weftsync/weft/room/protocol"
)

// An onlooker is a hidden read-only session: a program that follows a room. It receives membership
// updates in order with its other messages, so it can attribute every change, even if the client
// left right after making it:
//
//	{"type":"sessions","joined":[{"clientId":"…","metadata":…}]}
//	{"type":"sessions","left":"…"}
//
// When the onlooker joins, the first message lists every session that has metadata. It is also sent
// when a session joins with metadata or its metadata changes (null if cleared). The second is sent
// when a client's last session leaves.

func looksOn(id string, g granted) bool { return IsHidden(id) && g.Permission == ReadOnly }

// introduce announces the sessions in others to the given onlookers.
func (s *State) introduce(to []string, others ...*session) {
	if len(to) == 0 || len(others) == 0 {
		return
	}
	b := append(protocol.Begin(256), `{"type":"sessions","joined":[`...)
	for i, x := range others {
		b = append(append(comma(b, i == 0), `{"clientId":`...), x.client.quoted...)
		b = append(b, `,"metadata":`...)
		if json.Valid(x.grant.Metadata) && utf8.Valid(x.grant.Metadata) { // the application may have supplied anything
			b = append(b, x.grant.Metadata...)
		} else {
			b = append(b, "null"...)
		}
		b = append(b, '}')
	}
	frame := protocol.Seal(append(b, "]}"...))
	for _, id := range to {
		s.send(id, frame)
	}
}

// welcome announces a new session to the onlookers, and the existing sessions to a new onlooker.
func (s *State) welcome(id string, x *session) {
	if x.grant.Metadata != nil {
		s.introduce(slices.DeleteFunc(slices.Clone(s.onlookers), func(other string) bool { return other == id }), x)
	}
	if !looksOn(id, x.grant) {
		return
	}
	var others []*session
	for _, c := range s.clients {
		for _, other := range c.sessions {
			if other.grant.Metadata != nil {
				others = append(others, other)
			}
		}
	}
	slices.SortStableFunc(others, func(a, b *session) int { return slices.Compare(a.client.quoted, b.client.quoted) }) // keep replays deterministic
	s.introduce([]string{id}, others...)
}

// farewell tells onlookers that a client has left.
func (s *State) farewell(c *client) {
	if len(s.onlookers) == 0 {
		return
	}
	b := append(protocol.Begin(len(c.quoted)+32), `{"type":"sessions","left":`...)
	frame := protocol.Seal(append(append(b, c.quoted...), '}'))
	for _, id := range s.onlookers {
		s.send(id, frame)
	}
}
