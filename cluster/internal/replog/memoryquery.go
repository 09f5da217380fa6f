package replog

import (
	"strconv"
)

// An owner cannot refuse an item for lack of memory, because every owner must compute the same
// rooms from the log. So an edge queries the owner before it appends something costly. Neither the query nor
// the answer changes any room.

// Admission is an owner's answer to [MemoryQuery], in [Reply.Answer].
type Admission string

// Any other answer means that the edge may go ahead.
const (
	Admitted   Admission = ""
	MemoryBusy Admission = "busy" // other rooms are being loaded or evicted; retry
	MemoryFull Admission = "full"
)

// MemoryQuery asks whether the owner has memory for a room that takes the given bytes once it is
// loaded. With 0 bytes it asks whether the room may grow.
func MemoryQuery(room string, bytes int) Item {
	return Item{Kind: ItemPeek, Room: room, Session: strconv.Itoa(bytes)}
}

// isMemoryQuery reports whether an item that is no [Withdrawal] or [WorkQuery] was made by MemoryQuery.
func (it *Item) isMemoryQuery() bool { return it.Kind == ItemPeek && it.Session != "" }

func (rep *Replica) answerMemoryQuery(it *Item) *Reply {
	r := &Reply{QueryID: it.QueryID}
	if bytes, err := strconv.Atoi(it.Session); err == nil && rep.config.Admit != nil {
		r.Answer = []byte(rep.config.Admit(it.Room, bytes))
	}
	return r
}
