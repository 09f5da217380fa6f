package undo

import (
	"testing"

	"github.com/weftsync/weft/internal/engine/document"
	"github.com/weftsync/weft/internal/engine/enginetest"
	"github.com/weftsync/weft/internal/engine/rules"
)

func TestAParentAndItsPositionGoBackTogether(t *testing.T) {
	const (
		board  = `ada{"note/b":{"_exists":true,"parent":null,"at":[900,900],"size":1},"frame/b":{"_exists":true}}`
		sorted = `bob{"note/b":{"parent":"frame","at":[5,5],"size":2}}`
	)
	set := rules.Current(rules.New(rules.Config{Logged: rules.Logged{Trees: []rules.Tree{{Field: rules.Field{Component: "b", Name: "parent"}, Position: "at"}}}}))
	for name, c := range map[string]struct {
		history []string
		want    string // the note's parent, position and size
		skipped int
	}{
		"nothing later":           {[]string{board, sorted}, `null [900,900] 1`, 0},
		"a nudge in the frame":    {[]string{board, sorted, `ada{"note/b":{"at":[6,6]}}`}, `"frame" [6,6] 1`, 1},
		"a nudge that was undone": {[]string{board, sorted, `ada{"note/b":{"at":[6,6]}}`, `ada{"note/b":{"at":[5,5]}}`}, `null [900,900] 1`, 0},
		"a nudge between moves":   {[]string{board, sorted, `ada{"note/b":{"at":[6,6]}}`, `bob{"note/b":{"parent":null,"at":[70,70]}}`}, `"frame" [6,6] 1`, 1},
		"a new parent alone":      {[]string{board, `bob{"note/b":{"at":[5,5]}}`, `ada{"note/b":{"parent":"frame"}}`}, `"frame" [5,5] 1`, 1},
		"a nudge in a new frame": {[]string{
			board, `bob{"new/b":{"_exists":true},"note/b":{"parent":"new","at":[5,5]}}`, `ada{"note/b":{"at":[6,6]}}`,
		}, `"new" [6,6] 1`, 2},
	} {
		d, planner := document.New(), NewPlanner(set)
		for i, line := range c.history {
			change := editAt(i+1, line)
			enginetest.Compare(t, name, []error{d.Replay(change), planner.Follow(change, change.By("bob"))}, []error{nil, nil})
		}
		plan, skipped := planner.Plan()
		r, err := Rebase(d, plan, Options{Upto: planner.Timestamp()})
		enginetest.Compare(t, name, err, nil)
		revert := editAt(len(c.history)+1, "bob{}")
		revert.Patches = document.Difference(r.From, r.To)
		enginetest.Compare(t, name, d.Replay(revert), nil)
		field := func(name string) string {
			return string(d.Value(d.Live([]byte(`"note/b"`)), []byte(`"`+name+`"`)).AppendJSON(nil))
		}
		enginetest.Compare(t, name, field("parent")+" "+field("at")+" "+field("size"), c.want)
		enginetest.Compare(t, name+": skipped keys", len(skipped), c.skipped)
	}
}
