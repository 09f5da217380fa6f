package replog

import (
	"github.com/weftsync/weft/internal/engine/output"
	"github.com/weftsync/weft/internal/observe/trace"
	"github.com/weftsync/weft/internal/wire"
	"github.com/weftsync/weft/room"
)

// Output is a result of one log entry that the owner sends to one edge.
type Output struct {
	// ID is the entry that has caused the output.
	ID ID
	// Edge is the incarnation that receives it.
	Edge string
	Room string
	// To is the session that gets it. If To is empty, all of the room's sessions at the edge get it.
	To string
	// Except is a session that does not get it.
	Except string

	// Frame is a message for the sessions' sockets.
	Frame wire.Frame
	// Diff is a large message that has yet to be built, such as the part of the document that a joining client lacks.
	// The owner replaces it by DiffPending.
	Diff *output.Diff
	// Close ends the session.
	Close *wire.Close
	// Grant is what the session may do from here on.
	Grant *room.Grant
	// Reply answers a query from the edge, and is not for a session.
	Reply *Reply

	// Joined means that the session is in the room from here on. It gets no outputs from earlier in the log.
	Joined bool
	// DiffPending means that a large diff is being built for the session. The edge queues the session's
	// later frames until the diff arrives in an output marked Late.
	DiffPending bool
	// Late means that the output is sent out of the log's order, so the edge must not drop it as a duplicate.
	Late bool
	// Edit means that the output results from a session's edit. It is used only for [Output.Trace],
	// so an edge that does not know the flag behaves the same.
	Edit bool

	// timestamp is the room's timestamp after the entry. An edge sees every timestamp of a room, so it can detect gaps.
	timestamp int64
	// skipped means that the room has jumped from skippedFrom to timestamp, so the edge must not wait for the timestamps
	// in between. The output carries nothing else.
	skipped     bool
	skippedFrom int64
}

// Reply answers a query that an edge has sent through the log.
type Reply struct {
	// QueryID is that of the query's [Item].
	QueryID uint64
	// Found means that what the query is about exists: the session if it names one, and otherwise the room, in memory.
	Found bool
	// Sessions answers an [ItemSessions].
	Sessions []room.SessionInfo
	// Answer depends on the query. A request gets a [request.Answer] as JSON, an [ItemSessions] a JSON list of the sessions'
	// edges, and a [MemoryQuery] an [Admission].
	Answer []byte
	// Document is the document that was read, as JSON. It is sent separately; see [DocumentFor].
	Document []byte
	// Withdrawn means that the edge has canceled its query ([Withdrawal]). The owner sees that when it sends the reply, and stops
	// building the document. It is not encoded.
	Withdrawn bool
}

// Trace returns the trace of the output's edit, which is the same at the owner and at every edge.
func (o *Output) Trace() trace.ID { return trace.IDOf(o.Room, o.timestamp, o.ID.MS) }

// NotLoaded is the Answer of a [Reply] that is not Found because the room cannot be loaded.
const NotLoaded = "null"
