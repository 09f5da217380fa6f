package replog

import (
	"github.com/weftsync/weft/internal/wire"
	"github.com/weftsync/weft/room"
)

// ItemKind is the type of an [Item]. The numbers are stored in the log.
type ItemKind byte

// The kinds of item, each with the fields that it uses beside Room.
const (
	// ItemJoin adds Session to the room, with its Client and Grant.
	ItemJoin ItemKind = iota + 1
	// ItemLeave removes Session from the room.
	ItemLeave
	// ItemMessage is a message of Session, in Text.
	ItemMessage
	// ItemRegrant gives Session a new Grant. An empty permission stays as it is. QueryID asks for a reply.
	ItemRegrant
	// ItemEdgeGone removes the sessions of a dead edge from all rooms; see [EdgeGone].
	ItemEdgeGone
	// ItemSessions asks, under QueryID, for a list of the room's sessions.
	ItemSessions
	// ItemDisconnect closes Session with Close. If that has no code, the session has already left, and the reason is its
	// [engine.Cause]. QueryID asks for a reply.
	ItemDisconnect
	// itemLarge is how an ItemMessage is encoded if its text is beside the log.
	itemLarge
	// ItemRequest is a backend's [request.Request], in Text. The reply has its QueryID.
	ItemRequest
	// ItemPeek asks, under QueryID, about a room without loading it. A [MemoryQuery], a [WorkQuery] and a [Withdrawal] have this kind too.
	ItemPeek
	// itemLargeRequest is how an ItemRequest is encoded if its text is beside the log.
	itemLargeRequest
	// itemPendingRole is a prefix in the encoding, with the PendingRole of the item that follows.
	itemPendingRole
)

// Item is one input from an edge to a room.
type Item struct {
	Kind ItemKind
	Room string
	// Session is the id of a client's connection. Four items that have no session store their one argument here, so
	// that every release can decode them: [EdgeGone], [MemoryQuery], [WorkQuery] and [Withdrawal].
	Session string
	// Client is the id that a client keeps across its sessions. It is encoded only for a join. On other items, it keeps
	// them in order at the edge.
	Client string
	// Grant is what the session may do. It has neither Expires, which the edge enforces, nor Claims.
	Grant room.Grant
	// PendingRole is a role that the session gets before the item is applied, unless it has one. Only old logs have
	// it, where it makes up for a grant that was logged in a version without roles.
	PendingRole string
	Text        []byte
	Close       wire.Close
	// QueryID is the edge's number for a query that awaits a [Reply], or 0 if none is wanted.
	QueryID uint64

	// Large is the edge's number for a text that is stored beside the log, under a key of its own, or 0 if the text is
	// in the log. The owner has to fetch such a text.
	Large uint64
	// Length is the length of that text.
	Length int
	// Lost means that the owner has not found that text.
	Lost bool

	// The remaining fields are not encoded.

	// PresenceOnly marks a message without an edit, such as a cursor's move. The edge may delay it briefly, to batch it.
	PresenceOnly bool
	// Conditional marks a message whose edit has conditions.
	Conditional bool
	// Urgent marks a short item that the edge appends even if Redis is too full for others.
	Urgent bool
	// MayCreateRoom means that the room may be new, so that the edge must add it to the list of rooms.
	MayCreateRoom bool
	// withdrawn marks a query whose [Withdrawal] came while it waited for its room. A [Work] must not read it.
	withdrawn bool
}

// EdgeGone returns the item which says that an edge has died or is shutting down.
func EdgeGone(edge string) Item { return Item{Kind: ItemEdgeGone, Session: edge} }

// goneEdge returns the edge of an item that [EdgeGone] has made.
func (it *Item) goneEdge() string { return it.Session }

// needsText reports whether the item's text still has to be fetched.
func (it *Item) needsText() bool { return it.Large != 0 && it.Text == nil && !it.Lost }

// itemOverhead is the approximate size of an item in memory, excluding its strings.
const itemOverhead = 128

// Size returns how many bytes an item occupies while it waits.
func (it *Item) Size() int {
	return itemOverhead + len(it.Room) + len(it.Session) + len(it.Client) + len(it.Text) + len(it.Grant.Metadata) + len(it.Grant.Subject)
}

// sizeInLog returns the approximate size of an item in the log.
func (it *Item) sizeInLog() int {
	if it.Large != 0 {
		return itemOverhead
	}
	return it.Size()
}
