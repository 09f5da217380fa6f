package replog

import (
	"encoding/json"
	"strings"

	"github.com/weftsync/weft/internal/driver"
)

// workMark begins what a [WorkQuery] has in place of a session. An owner of release 0.9 takes the item for an invalid
// [MemoryQuery], and sends the empty reply, which lets the edge go ahead.
const workMark = "work"

// WorkClaim asks an owner to reserve the memory in which a room carries out an API request.
type WorkClaim struct {
	ID uint64 // unique at its edge
	// Held is the bytes that the request keeps at the owner, and More what the room allocates for it. Without More, the
	// claim ends.
	Held, More int
}

// WorkAnswer is an owner's answer to a [WorkQuery]. The zero value grants the claim.
type WorkAnswer struct {
	Busy  bool  `json:",omitempty"` // the owner is measuring its memory, or other requests have it; ask again
	Short bool  `json:",omitempty"` // the claim may fit later
	Need  int64 `json:",omitempty"` // with Limit, the claim can never fit
	Limit int64 `json:",omitempty"`
}

// WorkQuery returns the item for a claim. It changes no room and loads none.
func WorkQuery(room string, c WorkClaim) Item {
	text, _ := json.Marshal(c) // numbers cannot fail
	return Item{Kind: ItemPeek, Room: room, Session: workMark + string(text), Urgent: true}
}

func (it *Item) isWorkQuery() bool {
	return it.Kind == ItemPeek && strings.HasPrefix(it.Session, workMark)
}

func (rep *Replica) answerWorkQuery(edge string, it *Item) *Reply {
	r := &Reply{QueryID: it.QueryID}
	var c WorkClaim
	if json.Unmarshal([]byte(strings.TrimPrefix(it.Session, workMark)), &c) != nil || rep.config.ClaimWork == nil {
		return r
	}
	if room := rep.Rooms[it.Room]; room != nil && c.More > 0 {
		c.Held += driver.FootprintOf(room.State).Total()
	}
	r.Answer, _ = json.Marshal(rep.config.ClaimWork(edge, c)) // numbers cannot fail
	return r
}
