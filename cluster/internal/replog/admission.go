package replog

import "strconv"

// An owner cannot refuse an item for lack of memory, because every owner must compute the same
// rooms from the log. So an edge asks before it appends something costly. Neither the question nor
// the answer changes any room.

// Admission is an owner's answer to [MemoryQuestion], in [Reply.Answer].
type Admission string

// Any other answer means that the edge may go ahead.
const (
	Admitted   Admission = ""
	MemoryBusy Admission = "busy" // other large rooms are being loaded; ask again
	MemoryFull Admission = "full"
)

// MemoryQuestion asks whether the owner has memory for a room that takes the given bytes once it is
// loaded. With 0 bytes it asks whether the room may grow.
func MemoryQuestion(room string, bytes int) Item {
	return Item{Kind: ItemLook, Room: room, Session: strconv.Itoa(bytes)}
}

// admission answers a MemoryQuestion.
func (f *Replica) admission(it *Item) *Reply {
	r := &Reply{Ask: it.Ask}
	if bytes, err := strconv.Atoi(it.Session); err == nil && f.config.Admit != nil {
		r.Answer = []byte(f.config.Admit(it.Room, bytes))
	}
	return r
}
