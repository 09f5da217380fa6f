package undo

import (
	"fmt"
	"strings"
	"testing"

	"github.com/weftsync/weft/internal/engine/document"
	"github.com/weftsync/weft/internal/engine/enginetest"
)

// editAt returns the change for a line that has a subject of three letters, and then a patch.
func editAt(timestamp int, line string) *document.Change {
	return &document.Change{Before: int64(timestamp - 1), Timestamp: int64(timestamp), Kind: document.ChangeEdit, Subject: strings.Clone(line[:3]), Patches: []byte("[" + line[3:] + "]")}
}

// room/history has the laws of reverts, on random histories.
func TestWhatARevertOfBobKeeps(t *testing.T) {
	const note, arrow = `{"a/b":{"_exists":true,"x":1}}`, `{"arrow/b":{"_exists":true,"to":"a"}}`
	for name, c := range map[string]struct {
		history       []string
		patches, kept string
	}{
		"an edit":           {[]string{"ada" + note, `bob{"a/b":{"x":2}}`}, note, ""},
		"an overwritten":    {[]string{"ada" + note, `bob{"a/b":{"x":2}}`, `ada{"a/b":{"x":3}}`}, "", `"a/b"`},
		"a deletion":        {[]string{"ada" + note, `bob{"a/b":{"_exists":false}}`}, note, ""},
		"a creation":        {[]string{"bob" + note, `ada{"other/b":{"_exists":true}}`}, `{"a/b":{"_exists":false}}`, ""},
		"an adopted entity": {[]string{"bob" + note, `ada{"a/b":{"x":3}}`}, "", `"a/b"`},
		"a linked entity":   {[]string{"bob" + note, "ada" + arrow}, "", `"a/b"`},
		"a second creation": {[]string{"ada" + note, "ada" + arrow, `bob{"arrow/b":{"_exists":false}}`, `bob{"arrow/b":{"_exists":true,"to":null}}`, `ada{"a/b":{"_exists":false}}`}, "", `"arrow/b"`},
	} {
		for _, late := range []bool{false, true} { // whether Ada's last change comes after the plan
			d, planner := document.New(), NewPlanner(nil)
			for i, line := range c.history {
				change := editAt(i+1, line)
				enginetest.Compare(t, name, d.Replay(change), nil)
				if !late || i < len(c.history)-1 || change.By("bob") {
					enginetest.Compare(t, name, planner.Follow(change, change.By("bob")), nil)
				}
			}
			plan, kept := planner.Plan()
			r, err := Rebase(d, plan, Options{Upto: planner.Timestamp()})
			got := []any{err, string(document.Difference(r.From, r.To)), strings.Join(append(kept, r.Skipped...), "")}
			enginetest.Compare(t, fmt.Sprint(name, ", late: ", late), got, []any{nil, "[" + c.patches + "]", c.kept})
		}
	}
}
