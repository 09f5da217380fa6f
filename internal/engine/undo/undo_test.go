package undo

import (
	"fmt"
	"strings"
	"testing"

	"github.com/weftsync/weft/internal/engine/document"
	"github.com/weftsync/weft/internal/engine/enginetest"
	"github.com/weftsync/weft/internal/engine/rules"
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

func TestTiedFieldsGoBackTogether(t *testing.T) {
	const (
		photo   = `ada{"a/block":{"_exists":true,"size":4},"a/image":{"_exists":true,"crop":1,"alt":1}}`
		cropped = `bob{"a/block":{"size":2},"a/image":{"crop":2,"alt":2}}`
	)
	set := rules.Current(rules.New(rules.Config{Ties: [][2]rules.Field{{{Component: "block", Name: "size"}, {Component: "image", Name: "crop"}}}}))
	for name, c := range map[string]struct {
		later []string
		want  string // the size, the crop and the other field
	}{
		"nothing later":            {nil, "4 1 1"},
		"a resize":                 {[]string{`ada{"a/block":{"size":3}}`}, "3 2 1"},
		"another crop":             {[]string{`ada{"a/image":{"crop":3}}`}, "2 3 1"},
		"a resize that was undone": {[]string{`ada{"a/block":{"size":3}}`, `ada{"a/block":{"size":2}}`}, "4 1 1"},
	} {
		d, planner := document.New(), NewPlanner(set)
		history := append([]string{photo, cropped}, c.later...)
		for i, line := range history {
			change := editAt(i+1, line)
			enginetest.Compare(t, name, []error{d.Replay(change), planner.Follow(change, change.By("bob"))}, []error{nil, nil})
		}
		plan, _ := planner.Plan()
		r, err := Rebase(d, plan, Options{Upto: planner.Timestamp()})
		enginetest.Compare(t, name, err, nil)
		revert := editAt(len(history)+1, "bob{}")
		revert.Patches = document.Difference(r.From, r.To)
		enginetest.Compare(t, name, d.Replay(revert), nil)
		field := func(component, name string) string {
			return string(d.Value(d.Live([]byte(`"a/`+component+`"`)), []byte(`"`+name+`"`)).AppendJSON(nil))
		}
		enginetest.Compare(t, name, field("block", "size")+" "+field("image", "crop")+" "+field("image", "alt"), c.want)
	}
}
