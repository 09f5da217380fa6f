package replog

import (
	"github.com/weftsync/weft/internal/engine/request"
	"github.com/weftsync/weft/internal/wire"
)

// Dismissal is the result of [Replica.Dismiss].
type Dismissal struct {
	// Outputs close sessions, and tell queries that the room is not in memory, so that the edge reads its checkpoint.
	Outputs []Output
	// Moderated means that an item which [Item.Moderates] waits for the room.
	Moderated bool
}

// Dismiss is for a room that will wait long for memory. It turns away the joins, messages and queries that have been
// queued for the room since the last call. The items stay, and are applied once the room is loaded, so no room changes:
// the edges log that the sessions have left.
func (rep *Replica) Dismiss(name string) (d Dismissal) {
	r := rep.Awaited[name]
	if r == nil || rep.Rooms[name] != nil || r.work != nil {
		return d
	}
	closed := map[string]bool{}
	for _, x := range r.items[r.dismissed:] {
		it := x.item
		o := Output{ID: x.at.ID, Edge: x.batch.Edge, Room: name, Late: true}
		switch {
		case it.Moderates():
			d.Moderated = true
		case rep.Edges[o.Edge].Gone != 0: // nobody would hear it
		case it.Kind == ItemPeek:
			o.Reply = &Reply{QueryID: it.QueryID}
			d.Outputs = append(d.Outputs, o)
		case (it.Kind == ItemJoin || it.Kind == ItemMessage) && !closed[it.Session]:
			closed[it.Session] = true
			o.To = it.Session
			o.Close = new(wire.CloseNoMemory)
			d.Outputs = append(d.Outputs, o)
		}
	}
	r.dismissed = len(r.items)
	return d
}

// maxModeration is the length of the longest request that is parsed to see whether it moderates.
const maxModeration = 16 << 10

// Moderates reports whether an item is an operator's way to get rid of whatever has filled the memory: a deletion, a
// ban, a kick or a change of a session's grant. Such an item is never refused for lack of memory.
func (it *Item) Moderates() bool {
	switch it.Kind {
	case ItemDisconnect, ItemRegrant:
		return it.QueryID != 0 && it.Session != ""
	case ItemRequest:
		if len(it.Text) >= maxModeration {
			return false
		}
		q, err := request.ParseRequest(it.Text)
		return err == nil && (q.Kind.Unguarded() == request.AskDelete || request.Moderates(q))
	}
	return false
}
