package patch

import (
	"bytes"

	"github.com/weftsync/weft/internal/wire"
)

// Origin says where a write comes from. Origins can be combined into a mask.
type Origin uint8

// The origins.
const (
	Edit      Origin = 1 << iota // a client's patch
	Offline                      // the edits in a client's reconnect
	Answer                       // a client's answer to a resync as it arrived, which is never applied unchanged
	Merged                       // the part of such an answer that the room takes
	Reader                       // a read-only client's patch, which is never applied
	Backend                      // a backend's write, restore, revert or import
	Recovered                    // changes that the room had accepted and then lost, from the archive

	// OwnEdit is a client's own work, as opposed to its memory of the room.
	OwnEdit = Edit | Offline
	// Server is a write that has no session.
	Server = Backend | Recovered
)

// Write is an attempt to change a room, together with the corrections that its writer will need.
type Write struct {
	// Message has the patches, which the room's checks change in place. Message.Correct lists the components
	// to send back to the writer.
	*wire.Message
	Origin   Origin
	ReadOnly bool    // the client may not write
	DryRun   bool    // the write is checked against the limits, but not kept
	Since    float64 // for a reconnect, the timestamp after which the client is sent changes

	// CorrectFields lists single fields to send back to the writer. A field's value here is only a fallback,
	// for a field that the document lacks.
	CorrectFields wire.ComponentPatches
	// ResendWhole lists the keys of the components that all clients must get whole after the write.
	ResendWhole []string
}

// From reports whether the write has one of the origins in a mask.
func (w *Write) From(mask Origin) bool { return w.Origin&mask != 0 }

// CorrectWhole has the components that the entries name sent back to the writer.
func (w *Write) CorrectWhole(entries ...wire.ComponentPatch) {
	if entries != nil {
		w.Correct.Patches = append(w.Correct.Patches, entries)
	}
}

// AnswersResync reports whether m is a client's answer to a resync. Only the message id tells an answer
// from an edit that was already on its way.
func AnswersResync(m *wire.Message) bool {
	rest := bytes.TrimRight(bytes.TrimSuffix(m.ID, []byte(`"`)), "0123456789")
	return bytes.HasSuffix(rest, []byte("-resync-"))
}
