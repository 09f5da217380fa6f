package policy

import (
	"cmp"
	"testing"

	"github.com/weftsync/weft/internal/engine/document"
	"github.com/weftsync/weft/internal/engine/enginetest"
	"github.com/weftsync/weft/internal/engine/patch"
	"github.com/weftsync/weft/internal/engine/rules"
	"github.com/weftsync/weft/internal/wire"
)

func TestVerdicts(t *testing.T) {
	set, err := rules.ParseLogged([]byte(`{"max":4,"trees":[{"c":"b","f":"parent"}],"locks":[{"c":"b","f":"locked"}],"roles":{"student":{"n":true,"c":"own","d":"own"}}}`))
	room, err2 := document.ParseSnapshot([]byte(`{"timestamp":1,"authors":{"hers":"ada","his":"bob","done":"bob"},
		"state":{"hers/b":{"x":1},"his/b":{"x":1},"done/b":{"locked":true}}}`))
	if err != nil || err2 != nil {
		t.Fatal(err, err2)
	}
	for name, c := range map[string]struct{ write, left, broken string }{
		"allowed":   {`{"his/b":{"x":2}}`, `{"his/b":{"x":2}}`, ""},
		"role":      {`{"hers/b":{"x":2},"his/b":{"x":2}}`, `{"his/b":{"x":2}}`, rules.ByRole},
		"no change": {`{"hers/b":{"x":1}}`, ``, ""},
		"lock":      {`{"done/b":{"_exists":false}}`, ``, rules.ByLock},
		"count":     {`{"m/b":{"_exists":true},"n/b":{"_exists":true}}`, `{"m/b":{"_exists":true}}`, rules.MaxEntities},
		"cycle":     {`{"his/b":{"parent":"his"}}`, `{"his/b":{"parent":"his"}},{"his/b":{"parent":null}}`, rules.Cycle},
	} {
		for sanitize, left := range map[bool]string{true: c.left, false: c.write} {
			d, l := document.Open(room), enginetest.Patches(t, c.write)
			v := new(Checker).Check(d, set, &Write{Document: l, Presence: new(wire.List), Role: set.Role("student"), Subject: "bob", Sanitize: sanitize})
			broken := ""
			for _, r := range v.Refusals {
				broken += cmp.Or(r.Violation, new(rules.Violation)).Rule
			}
			enginetest.Compare(t, name, []string{string(v.Document.Raw), broken}, []string{"[" + left + "]", c.broken})
			enginetest.Compare(t, name+": the write", string(patch.Encode(l.Patches)), "["+c.write+"]")
			enginetest.Compare(t, name+": the document", enginetest.JSON(t, d.Snapshot()), enginetest.JSON(t, room))
		}
	}
}

func TestArrowMayBeMovedOnlyWhileItsShapeIsUnlocked(t *testing.T) {
	set, err := rules.ParseLogged([]byte(`{"locks":[{"c":"b","f":"locked"}],"follows":[{"c":"arrow","f":"to"}],"roles":{"student":{"c":"own"}}}`))
	if err != nil {
		t.Fatal(err)
	}
	const move = `{"line/b":{"x":2}}`
	for locked, left := range map[string]string{"false": move, "true": ""} {
		room, err := document.ParseSnapshot([]byte(`{"timestamp":1,"authors":{"line":"ada","ball":"bob"},
			"state":{"line/b":{"x":1},"line/arrow":{"to":"ball"},"ball/b":{"locked":` + locked + `}}}`))
		if err != nil {
			t.Fatal(err)
		}
		w := &Write{Document: enginetest.Patches(t, move), Presence: new(wire.List), Role: set.Role("student"), Subject: "bob", Sanitize: true}
		enginetest.Compare(t, "locked: "+locked, string(new(Checker).Check(document.Open(room), set, w).Document.Raw), "["+left+"]")
	}
}
