package resync

import (
	"fmt"
	"testing"

	"github.com/weftsync/weft/internal/engine/document"
	"github.com/weftsync/weft/internal/engine/enginetest"
	"github.com/weftsync/weft/internal/engine/old"
	"github.com/weftsync/weft/internal/engine/patch"
)

const now = 1e9

func commit(t *testing.T, d *document.Document, patches string) *document.Document {
	d.Commit(&document.Edit{Patches: enginetest.Patches(t, patches)})
	return d
}

func TestMergeSplitsAnAnswer(t *testing.T) {
	d := commit(t, document.New(), `{"a":{"_exists":true,"x":1,"y":1}}`)
	d.AddGap(now)
	commit(t, d, `{"a":{"y":7}}`)
	pending := (&Pending{Saw: 5}).WithEdits(d, enginetest.Patches(t, `{"b":{"z":9}}`), 0)
	m := MergeAnswer(d, pending, enginetest.Patches(t, `{"a":{"x":5,"y":5},"b":{"_exists":true,"z":9}}`), Sender{})
	enginetest.Compare(t, "lost state and edits", string(patch.Encode(patch.NonEmpty(m.Lost, m.Edits))), `[{"a":{"x":5},"b":{"_exists":true,"z":9}},{"b":{"z":9}}]`)
	enginetest.Compare(t, "corrections", string(m.Corrections().AppendJSON(nil)), `{"a":{"y":7}}`)
}

func TestAnswerDoesNotRepeatTheEditThatCreatedASingleton(t *testing.T) {
	const edit = `{"SINGLETON/S":{"x":1}}`
	for edition, want := range map[old.Edition]string{0: `[]`, 3: `[` + edit + `]`} {
		d := commit(t, document.New(), `{"a":{"_exists":true}}`)
		d.AddGap(now)
		pending := (&Pending{Saw: 5}).WithEdits(d, enginetest.Patches(t, edit), edition)
		commit(t, d, `{"SINGLETON/S":{"_exists":true,"x":1}}`)
		commit(t, d, `{"SINGLETON/S":{"x":2}}`)
		m := MergeAnswer(d, pending, enginetest.Patches(t, edit), Sender{IsRoomState: edition.MixesOwnEdits()})
		enginetest.Compare(t, "writes", string(patch.Encode(patch.NonEmpty(m.Lost, m.Edits))), want)
	}
}

// Ada saw more than Bob, and agrees with the room in more fields than a record can list. The room refuses the rest of her answer.
func TestLargeAnswerKeepsOutOnlyTheFieldsThatItHasSupplied(t *testing.T) {
	fields := func(n, value int) (text string) {
		for i := range n {
			text += fmt.Sprintf(`,"f%d":%d`, i, value)
		}
		return text[1:]
	}
	for _, refused := range []int{1, 2 * maxSame} {
		board := `"same":{"_exists":true,` + fields(2*maxSame, 0) + `}`
		d := commit(t, document.New(), `{`+board+`,"moved":{"_exists":true,`+fields(refused, 0)+`},"gone":{"_exists":true},"edited":{"_exists":true,"x":0}}`)
		d.AddGap(now)
		ada := (&Pending{Saw: 9}).WithForbidden(&enginetest.Patches(t, `{"edited":{"x":7}}`).Patches[0][0])
		answer := `{` + board + `,"moved":{` + fields(refused, 1) + `},"gone":{"_exists":false},"edited":{"x":7}}`
		MergeAnswer(d, ada, enginetest.Patches(t, answer), Sender{}).Record(false)

		const lost = `"moved":{"f0":1},"gone":{"_exists":false},"edited":{"x":1}`
		bob := MergeAnswer(d, &Pending{Saw: 5}, enginetest.Patches(t, `{"same":{"f0":1},`+lost+`}`), Sender{})
		enginetest.Compare(t, fmt.Sprint(refused, " refused"), string(patch.Encode(patch.NonEmpty(bob.Lost))), `[{`+lost+`}]`)
	}
}

// The room has lost a change of x, and the undo of that change. Sue has overwritten x without success, so only Tess can
// confirm it.
func TestSecondLargeAnswerIsRecordedOnlyIfItConfirmsMore(t *testing.T) {
	board := `"same":{"_exists":true`
	for i := range 2 * maxSame {
		board += fmt.Sprintf(`,"f%d":0`, i)
	}
	answer := func(x int) string { return fmt.Sprintf(`{%s},"k":{"_exists":true,"x":%d}}`, board, x) }
	d := commit(t, document.New(), answer(0))
	d.AddGap(now)
	sue, tess := (&Pending{Saw: 9}).WithForbidden(&enginetest.Patches(t, `{"k":{"x":7}}`).Patches[0][0]), &Pending{Saw: 9}
	for range 2 {
		MergeAnswer(d, sue, enginetest.Patches(t, answer(7)), Sender{}).Record(false)
		MergeAnswer(d, tess, enginetest.Patches(t, answer(0)), Sender{}).Record(false)
	}
	if n := len(d.Record().Fills); n != 2 {
		t.Errorf("the room has recorded %d answers, want 2", n)
	}
	if bob := MergeAnswer(d, &Pending{Saw: 5}, enginetest.Patches(t, answer(1)), Sender{}); bob.Lost != nil {
		t.Errorf("the room takes the older %s", patch.Encode(patch.NonEmpty(bob.Lost)))
	}
}
