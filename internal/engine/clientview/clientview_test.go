package clientview

import (
	"cmp"
	"iter"
	"slices"
	"testing"

	"github.com/weftsync/weft/internal/engine/document"
	"github.com/weftsync/weft/internal/engine/enginetest"
	"github.com/weftsync/weft/internal/engine/patch"
	"github.com/weftsync/weft/internal/wire"
)

// selecting is a session that has the entity "held" selected.
type selecting struct{}

func (selecting) QuotedClient() []byte           { return []byte(`"ada"`) }
func (selecting) MayWrite() bool                 { return true }
func (selecting) PresenceKeys() iter.Seq[string] { return slices.Values([]string{`"held/held"`}) }
func (selecting) OverAllowance() bool            { return false }
func (selecting) InlineDiffsLeft() int           { return 1 }

func TestExtraPatchesAfterACommit(t *testing.T) {
	d := document.New()
	r := NewRoom(d)
	ada := r.Join(selecting{}, true)
	for _, step := range []struct {
		writer       *View
		write, extra string
	}{
		{ada, `{"a/b":{"_exists":true,"x":1},"arrow/b":{"_exists":true,"to":"a"}}`, ``},
		{nil, `{"a/b":{"_exists":true,"x":2}}`, ``},
		{ada, `{"a/b":{"x":3}}`, `{"a/b":{"x":3}}`},
		{nil, `{"a/b":{"_exists":false}}`, `{"a/b":{"_exists":false}}`},
		{nil, `{"a/b":{"_exists":true}}`, `{"arrow/b":{"to":"a"}}`},
	} {
		w := &patch.Write{Message: &wire.Message{Document: *enginetest.Patches(t, step.write)}, Origin: patch.Backend}
		if r.Begin(Settings{Now: 1}); step.writer != nil {
			w.Origin = patch.Edit
		}
		r.BeforeCommit(w, step.writer)
		r.AfterCommit(w, d.Commit(&document.Edit{Patches: &w.Document}))
		extra := step.writer.Acknowledged(w)
		for _, f := range r.End(step.writer) {
			extra = append(extra, f.Parts...)
		}
		enginetest.Compare(t, step.write, string(extra.AppendJSON(nil)), cmp.Or(step.extra, "{}"))
	}
}

func TestDeletionWaitsForTheSelection(t *testing.T) {
	v := NewRoom(document.New()).Join(selecting{}, true)
	w := &patch.Write{Message: &wire.Message{Presence: *enginetest.Patches(t, `{"held/held":{"_exists":false}}`)}}
	sent := v.Amend(w, &w.Correct, document.Parts{document.Missing(`"held/b"`), document.Missing(`"free/b"`)})
	enginetest.Compare(t, "at once", string(sent[0].AppendJSON(nil)), `{"free/b":{"_exists":false}}`)
	enginetest.Compare(t, "later", v.Receive(w), wire.ComponentPatches{patch.Deletion(`"held/b"`)})
}
