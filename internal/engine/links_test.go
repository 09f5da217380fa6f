package engine

import (
	"strings"
	"testing"
)

const (
	pinned  = `{"a/Note":{"_exists":true,"x":1},"pin/Pin":{"_exists":true,"to":"\u0061","label":"b"}}`
	pinLink = `{"pin/Pin":{"to":"\u0061"}}`
)

func TestLinksAreSentWhenTheirEntityComesBack(t *testing.T) {
	const note = `{"a/Note":{"_exists":true,"x":1}}`
	for name, back := range map[string]func(*story){
		"a restore": func(s *story) { s.restore(pinned) },
		"a write":   func(s *story) { s.write(note) },
		"an undo":   func(s *story) { s.edits("ada", note) },
		"offline":   func(s *story) { s.returns("bob", 2, note) },
	} {
		t.Run(name, func(t *testing.T) {
			s := tell(t, pinned)
			s.returns("ada", 1, `{"a/Note":{"_exists":false}}`)
			back(s)
			s.hears("", pinLink)
			s.edits("ada", `{"pin/Pin":{"to":"b"}}`) // the link may have crossed this
			s.hears("ada", `{"pin/Pin":{"to":"b"}}`)
			s.edits("ada", `{"a/Note":{"_exists":false}}`)
			s.write(note)
			s.nobodyHears("pin/Pin")
		})
	}
}

func TestReturningClientGetsTheLinksToWhatCameBack(t *testing.T) {
	s := tell(t, pinned)
	s.write(`{"a/Note":{"_exists":false}}`)
	s.restore(pinned)
	s.returns("ada", 2, ``)
	s.hears("ada", pinLink)
	s.write(`{"a/Color":{"_exists":true}}`)
	s.returns("bob", 3, ``)
	s.nobodyHears("pin/Pin")
}

func TestOfflineLinkToWhatCameBackIsSentAfterTheNextPatch(t *testing.T) {
	s := tell(t, `{"pin/Pin":{"_exists":true}}`)
	s.write(`{"a/Note":{"_exists":true}}`)
	s.returns("ada", 1, `{"pin/Pin":{"to":"a"}}`)
	s.edits("ada", `{}`)
	s.hears("ada", `{"pin/Pin":{"_exists":true,"to":"a"}}`)
}

func TestClientThatUndoesAnUnsentDeletionGetsItsLinks(t *testing.T) {
	s := tell(t, pinned)
	s.returns("ada", 1, ``)
	s.edits("ada", `{"a/Note":{"_exists":true,"x":1}}`)
	s.hears("ada", pinLink)
}

func TestReaderGetsTheLinksToWhatItDeleted(t *testing.T) {
	s := tell(t, pinned)
	s.apply(Event{Kind: Join, Session: "ada", Client: "ada", Grant: Grant{Permission: ReadOnly}})
	s.edits("ada", `{"a/Note":{"x":2}}`)
	s.nobodyHears("pin/Pin")
	s.edits("ada", `{"a/Note":{"_exists":false}}`)
	s.hears("ada", `[{"a/Note":{"_exists":true,"x":1}},`+pinLink+`]`)
}

func TestChangeStreamsGetNoLinks(t *testing.T) {
	s := tell(t, pinned)
	s.returns("ada", 1, `{"a/Note":{"_exists":false}}`)
	s.apply(Event{Kind: Join, Session: HiddenMark, Client: "stream", Grant: Grant{Permission: ReadOnly}})
	s.restore(pinned)
	if s.hears("ada", pinLink); strings.Count(strings.Join(s.heard, ""), pinLink) != 1 {
		t.Errorf("sent %s", s.heard)
	}
}
