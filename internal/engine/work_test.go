package engine

import (
	"bytes"
	"strings"
	"testing"

	"github.com/weftsync/weft/internal/testutil/race"
	"github.com/weftsync/weft/internal/wire"
)

// The second delta is costly only if a string is stored, so the engine finds out partway through.
func TestTooMuchWorkIsRolledBack(t *testing.T) {
	race.Skip(t)
	const (
		deltas = `{"k":{"a":{"__buf":1,"len":1,"runs":[]},"b":{"__buf":1,"len":160,"runs":[]}}}`
		fit    = 1<<21 - 2*4 - 160/16 // the limit, less the steps for two deltas and for splitting the string
	)
	for _, list := range []string{"documentPatches", "ephemeralPatches"} {
		s := NewState(nil, Limits{MaxDocumentBytes: 1 << 30})
		s.Apply(Event{Kind: Join, Session: "s", Client: "c", Grant: Grant{Permission: ReadWrite}})
		// The runs are added to the first field after parsing, which would take seconds.
		send := func(patches string, runs int) *wire.Close {
			m, err := wire.NewParser(wire.Limits{}).Parse([]byte(patchMessage(list, patches)))
			if err != nil {
				t.Fatal(err)
			}
			l := &m.Document
			if len(l.Patches) == 0 {
				l = &m.Presence
			}
			if delta := l.Patches[0][0].Fields[0].Delta; delta != nil {
				delta.Runs = make([]wire.Run, runs)
			}
			l.Raw = append(bytes.Repeat([]byte(" "), runs*len("[0,[]],")), l.Raw...)
			return s.Apply(Event{Kind: Received, Session: "s", Message: m})[0].Close
		}
		send(`{"k":{"_exists":true,"b":"`+strings.Repeat("x", 160)+`"}}`, 0)
		d := s.doc
		if d.Len() == 0 {
			d = s.roster.clients["c"].presence
		}
		before, timestamp := d.Components().AppendState(nil), d.Timestamp()
		if why := send(deltas, fit+1); why == nil || *why != closeTooMuchWork {
			t.Fatalf("%s, one step too many: closed with %v", list, why)
		}
		if after := d.Components().AppendState(nil); !bytes.Equal(after, before) || d.Timestamp() != timestamp {
			t.Errorf("%s: the refused message left %s at %d", list, after, d.Timestamp())
		}
		if why := send(deltas, fit); why != nil {
			t.Errorf("%s, exactly at the limit: closed with %v", list, why)
		}
	}
}
