package replog

import (
	"encoding/json"

	"github.com/weftsync/weft/internal/driver/search"
	"github.com/weftsync/weft/internal/engine"
	"github.com/weftsync/weft/internal/engine/output"
	"github.com/weftsync/weft/internal/engine/request"
)

// applyRequest executes a request that comes from a backend or from a node, and not from a session. An [ItemPeek] counts as
// a request for information about the room.
func (r *RoomReplica) applyRequest(rep *Replica, id ID, b *Batch, it *Item) []Output {
	q := &request.Request{Kind: request.AskInfo}
	if it.Kind == ItemRequest {
		text, ok := rep.textOf(b.Edge, it)
		if ok {
			var err error
			q, err = request.ParseRequest(text)
			ok = err == nil
		}
		if !ok {
			return []Output{r.reply(id, b.Edge, &Reply{QueryID: it.QueryID})}
		}
	}
	before := r.applied
	out := r.applyEvent(rep, id, engine.Event{Kind: engine.Asked, Request: q, Limits: &b.limits})
	if q.Kind.Reads() {
		r.applied = before // there is nothing to save
	}
	a := r.answer
	r.answer = nil
	if a.Snapshot != nil {
		diff := output.WholeDiff(a.Snapshot)
		if query := new(search.Query); json.Unmarshal(q.Text, query) == nil {
			diff = output.PartDiff(a.Snapshot, query.Narrow)
		}
		return append(out, Output{
			ID: id, Edge: b.Edge, Room: r.name, To: DocumentFor(it.QueryID), Diff: diff, timestamp: r.timestamp(),
		})
	}
	text, err := json.Marshal(a)
	if err != nil {
		text = nil // cannot happen
	}
	if it.QueryID == 0 {
		return out
	}
	return append(out, r.reply(id, b.Edge, &Reply{QueryID: it.QueryID, Found: true, Answer: text}))
}
