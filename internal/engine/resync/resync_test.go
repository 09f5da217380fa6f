package resync

import (
	"testing"

	"github.com/weftsync/weft/internal/engine/document"
	"github.com/weftsync/weft/internal/engine/enginetest"
	"github.com/weftsync/weft/internal/engine/patch"
)

const now = 1e9

func commit(t *testing.T, d *document.Document, patches string) *document.Document {
	d.Commit(&document.Edit{Patches: enginetest.Patches(t, patches)})
	return d
}

func TestMergeSortsAnAnswer(t *testing.T) {
	d := commit(t, document.New(), `{"a":{"_exists":true,"x":1,"y":1}}`)
	d.AddGap(now)
	commit(t, d, `{"a":{"y":7}}`)
	pending := (&Pending{Saw: 5}).WithEdits(d, enginetest.Patches(t, `{"b":{"z":9}}`))
	m := MergeAnswer(d, pending, enginetest.Patches(t, `{"a":{"x":5,"y":5},"b":{"_exists":true,"z":9}}`), Sender{Exact: true})
	enginetest.Compare(t, "lost state and edits", string(patch.Encode(patch.NonEmpty(m.Lost, m.Edits))), `[{"a":{"x":5},"b":{"_exists":true,"z":9}},{"b":{"z":9}}]`)
	enginetest.Compare(t, "corrections", string(m.Corrections().AppendJSON(nil)), `{"a":{"y":7}}`)
}

func TestGapIsTrustedOnlyWithEvidenceAndForATime(t *testing.T) {
	d, pending := commit(t, document.New(), `{"a":{"_exists":true}}`), &Pending{Saw: 5}
	for _, claim := range []Claim{{}, {Writer: true, Restricted: true}, {Writer: true}} {
		claim.Timestamp, claim.Strict = 5, true
		agreed, lost := Reconnect(d, claim, now)
		if trusted := pending.Trusted(d, now); agreed != 1 || !lost || trusted != (claim.Writer && !claim.Restricted) {
			t.Errorf("after %+v: agreed up to %v, lost %v, trusted %v", claim, agreed, lost, trusted)
		}
	}
	if pending.Trusted(d, now+TrustFor) {
		t.Error("the trust does not end")
	}
}
