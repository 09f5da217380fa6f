package replog

import (
	"encoding/binary"
	"slices"
	"time"

	"github.com/weftsync/weft/cluster/internal/format"
	"github.com/weftsync/weft/internal/engine"
	"github.com/weftsync/weft/internal/engine/rules"
	"github.com/weftsync/weft/internal/wire"
	"github.com/weftsync/weft/room"
)

// Batch is the content of one entry of a partition's log: the items that one edge has queued since its previous batch.
type Batch struct {
	// Edge is the incarnation that has sent the batch.
	Edge string
	// Number counts that edge's batches for this partition from 1, so that the owner can detect duplicates and gaps.
	Number uint64
	// limits holds the room limits for the edge's sessions: MaxDocumentBytes, MaxPresenceBytes,
	// MaxSessions and TombstoneTTL. The node that applies the batch enforces these instead of its
	// own.
	limits room.Limits
	Items  []Item
	// Rules are the edge's rules for edits, or nil. From version 3 on they follow the items, and are parsed into the limits.
	Rules *rules.Logged

	// The remaining fields are not encoded.

	// Lossy means that Redis may have lost entries just before this one.
	Lossy bool
	// lastLoss is the [Replica.Lost] of the moment at which the replica took the batch. Its items may be applied later.
	lastLoss ID
}

// BatchPrefix returns the start of a batch's encoding, which identifies it within a log.
func BatchPrefix(edge string, number uint64, version int) []byte {
	return appendPrefix(nil, edge, number, version)
}

func appendPrefix(b []byte, edge string, number uint64, version int) []byte {
	return binary.AppendUvarint(AppendText(format.Append(b, version), edge), number)
}

// EncodeBatch encodes a batch in the given format version.
func EncodeBatch(x *Batch, version int) []byte {
	size := numbersSize + len(x.Edge) + len(x.Rules.Text(false))
	for i := range x.Items {
		if it := &x.Items[i]; it.Large == 0 {
			size += numbersSize + len(it.Room) + len(it.Session) + len(it.Text)
		}
	}
	b := appendPrefix(make([]byte, 0, size), x.Edge, x.Number, version)
	for _, limit := range []int{x.limits.MaxDocumentBytes, x.limits.MaxPresenceBytes, x.limits.MaxSessions} {
		b = binary.AppendUvarint(b, uint64(limit))
	}
	b = binary.AppendUvarint(b, uint64(x.limits.TombstoneTTL))
	items := x.Items
	if version < format.Conditions && slices.ContainsFunc(items, func(it Item) bool { return it.Conditional }) {
		items = endSessionsWithConditions(items)
	}
	b = binary.AppendUvarint(b, uint64(len(items)))
	for i := range items {
		b = appendItem(b, &items[i])
	}
	withoutEdits := !slices.ContainsFunc(x.Items, mayEdit)
	if text := x.Rules.Text(withoutEdits); text != nil {
		b = AppendText(b, text)
	}
	return b
}

// endSessionsWithConditions lets a session leave before each of its conditional edits, which an owner of an earlier version would
// apply without their conditions. The owner closes the socket instead. The page keeps the edit, and its next join tells it to wait.
func endSessionsWithConditions(items []Item) []Item {
	result := make([]Item, 0, len(items))
	for _, it := range items {
		if it.Conditional {
			result = append(result, Item{Kind: ItemDisconnect, Room: it.Room, Session: it.Session, Close: wire.Close{Reason: string(engine.CauseDrained)}})
		}
		result = append(result, it)
	}
	return result
}

func appendItem(b []byte, it *Item) []byte {
	kind := it.Kind
	switch {
	case it.Large != 0 && kind == ItemRequest:
		kind = itemLargeRequest
	case it.Large != 0:
		kind = itemLarge
	}
	b = append(b, byte(kind))
	b = AppendText(b, it.Room)
	b = AppendText(b, it.Session)
	switch kind {
	case itemLarge, itemLargeRequest:
		b = binary.AppendUvarint(b, it.Large)
		b = binary.AppendUvarint(b, uint64(it.Length))
		if kind == itemLargeRequest {
			b = binary.AppendUvarint(b, it.QueryID)
		}
	case ItemRequest:
		b = AppendText(b, it.Text)
		b = binary.AppendUvarint(b, it.QueryID)
	case ItemJoin:
		b = AppendText(b, it.Client)
		b = appendGrant(b, it.Grant)
	case ItemRegrant:
		b = appendGrant(b, it.Grant)
		b = binary.AppendUvarint(b, it.QueryID)
	case ItemMessage:
		b = AppendText(b, it.Text)
	case ItemSessions, ItemPeek:
		b = binary.AppendUvarint(b, it.QueryID)
	case ItemDisconnect:
		b = appendClose(b, it.Close)
		b = binary.AppendUvarint(b, it.QueryID)
	}
	return b
}

func mayEdit(it Item) bool {
	return it.Kind == ItemRequest || (it.Kind == ItemMessage && !it.PresenceOnly)
}

// ParseBatch decodes the result of EncodeBatch. The message texts alias data. The error is a
// [*format.UnknownError] if this build cannot read the format version.
func ParseBatch(data []byte) (x Batch, err error) {
	r, version, err := newVersionedReader(data)
	if err != nil {
		return x, err
	}
	x.limits = engine.InEdition(x.limits, version)
	x.Edge = string(r.Text())
	x.Number = r.Uint()
	x.limits.MaxDocumentBytes = r.Int()
	x.limits.MaxPresenceBytes = r.Int()
	x.limits.MaxSessions = r.Int()
	x.limits.TombstoneTTL = time.Duration(r.Int())
	n := r.Uint()
	x.Items = slices.Grow(x.Items, int(min(n, 16))) // n may be wrong
	for i := uint64(0); i < n && r.Err == nil; i++ {
		x.Items = append(x.Items, Item{})
		r.item(&x.Items[i], version)
	}
	if len(r.Data) > 0 && version >= format.Rules {
		logged, err := rules.ParseLogged(r.Text())
		x.limits = engine.UnderRules(x.limits, logged)
		if err != nil {
			r.Fail("the rules that end here are invalid")
		}
	}
	r.ExpectEnd()
	return x, r.Err
}

// item reads what appendItem has written, or an item of an old log.
func (r *Reader) item(it *Item, version int) {
	it.Kind = ItemKind(r.Byte())
	if it.Kind == itemPendingRole && version >= format.Rules {
		it.PendingRole = string(r.Text())
		it.Kind = ItemKind(r.Byte())
	}
	it.Room = string(r.Text())
	it.Session = string(r.Text())
	switch it.Kind {
	case ItemJoin:
		it.Client = string(r.Text())
		it.Grant = r.grant(version)
	case ItemRegrant:
		it.Grant = r.grant(version)
		it.QueryID = r.Uint()
		newToken := it.QueryID == 0 && it.Grant.Permission != ""
		if !newToken && version < format.Rules {
			it.Grant.Role = engine.SameRole
		}
	case ItemSessions, ItemPeek:
		it.QueryID = r.Uint()
	case ItemDisconnect:
		it.Close = r.close()
		it.QueryID = r.Uint()
	case ItemMessage:
		it.Text = r.Text()
	case ItemRequest:
		it.Text = r.Text()
		it.QueryID = r.Uint()
	case itemLarge:
		it.Kind = ItemMessage
		r.largeText(it)
	case itemLargeRequest:
		it.Kind = ItemRequest
		r.largeText(it)
		it.QueryID = r.Uint()
	case ItemLeave, ItemEdgeGone:
	default:
		r.Fail("the item before has an unknown kind")
	}
}

// largeText reads an item's reference to a text beside the log.
func (r *Reader) largeText(it *Item) {
	it.Large = r.Uint()
	it.Length = r.Int()
	if it.Large == 0 {
		r.Fail("a large text has no number")
	}
}
