package archive_test

import (
	"bytes"
	"testing"

	"github.com/weftsync/weft/internal/engine"
	"github.com/weftsync/weft/room"
	"github.com/weftsync/weft/room/history"
)

func TestSampledCheck(t *testing.T) {
	for name, mismatches := range map[string]int64{"true": 0, "untrue": 1} {
		t.Run(name, func(t *testing.T) {
			s := newSite(t)
			o := s.owner("r", nil)
			o.ask(&engine.Request{Kind: engine.AskCreate, Text: []byte(`{"timestamp":0,"state":{"a":{"x":1}}}`)}).edit("true").write()
			equals(t, "a check is due without two snapshots", s.DueCheck() != nil, false)
			o.edit("true")
			o.changes[0].Patches = bytes.ReplaceAll(o.changes[0].Patches, []byte(`"true"`), []byte(`"`+name+`"`))
			o.final()
			check, afforded := s.DueCheck(), 0
			check(t.Context(), func(bytes int) error { afforded = bytes; return nil })
			checks, failed := s.Checks()
			equals(t, "checks", checks, 1)
			equals(t, "mismatches", failed, mismatches)
			equals(t, "it asked for memory", afforded > 0, true)
		})
	}
}

// moments returns a function that remembers the owner's document, and one that looks for all of them.
func moments(s *site) (remember func(*owner), find func()) {
	var all []*room.Snapshot
	text := func(doc *room.Snapshot) string { b, _ := doc.AsRead(nil).MarshalJSON(); return string(b) }
	return func(o *owner) { all = append(all, o.snapshot()) }, func() {
		for _, want := range all {
			got, err := s.DocumentAt(s.t.Context(), "r", history.Timestamp(want.Timestamp()), nil)
			succeeds(s.t, err)
			equals(s.t, "the document", text(got), text(want))
		}
	}
}

func TestMomentsAfterAChangeWithoutPatches(t *testing.T) {
	imports := func(text string) func(*owner) {
		return func(o *owner) { o.ask(&engine.Request{Kind: engine.AskCreate, Text: []byte(text)}) }
	}
	for name, begin := range map[string]func(*owner){
		"an import":                  imports(`{"timestamp":7,"state":{"a":{"x":1}}}`),
		"an import with timestamp 0": imports(`{"timestamp":0,"state":{"a":{"_exists":true}},"timestamps":{"a":{"_exists":1}}}`),
		"an erasure":                 func(o *owner) { o.edit("secret").write().erase() },
	} {
		for edits := range 3 {
			t.Run(name, func(t *testing.T) {
				s := newSite(t)
				remember, find := moments(s)
				o := s.owner("r", nil)
				begin(o)
				remember(o)
				for range edits {
					remember(o.edit("later"))
				}
				o.write().archived()
				find()
				equals(t, "snapshots", len(s.head("r").Snapshots), 1)
				s.sound()
			})
		}
	}
}

func TestMomentsAroundARollback(t *testing.T) {
	s := newSite(t)
	remember, find := moments(s)
	o := s.owner("r", nil)
	remember(o.edit("kept"))
	next := s.owner("r", o.snapshot().Forget(o.now))
	remember(o.edit("lost").write())
	remember(next.edit("first"))
	remember(next.edit("second"))
	request, err := engine.NewRecover(o.snapshot())
	succeeds(t, err)
	remember(next.ask(request))
	u := next.update()
	u.Recovered = o.snapshot().Timestamp()
	succeeds(t, next.writer.Write(t.Context(), u))
	find()
	s.sound()
}
