// Package delivery carries outputs from partition owners to the edges on other nodes, and appended
// batches from edges to owners.
//
// Data travels in numbered entries, over a link between the two nodes (internal/peer) or, while
// there is none, through the edge's stream in Redis. [Outbox] sends and [Inbox] receives. Gaps are
// detected whatever their cause and duplicates are skipped, so a link may break at any time and
// Redis may lose writes.
//
// # Switching paths
//
// The owner's node sends everything for one edge as numbered entries, and the edge confirms the number up to
// which it has delivered. An entry has the same content and number on the link as in the edge's Redis stream,
// and the edge skips numbers it has already seen. Switching paths therefore needs no special handling. When a
// link breaks, or the edge confirms nothing for half a lease period, unconfirmed entries go into the stream,
// up to 128 in a round trip. When the link is back, entries that are still unconfirmed go over the link.
// Nodes that can reach Redis but not each other still serve every client, a little more slowly. A shorter
// wait was rejected: a busy edge looks like dropped packets, and its large diffs would then go through Redis.
// If a missing entry is no longer available anywhere, the edge closes its sockets and the clients reconnect.
//
// A new owner's outputs on the link must not overtake the previous owner's outputs in the stream. So when an
// edge learns of a new owner, it first reads its stream to the current end.
//
// # Large outputs and slow edges
//
// Entries are at most 64 KiB. Anything larger is split into parts that are interleaved with other traffic;
// only later outputs of the same partition wait. The largest output, the document for a joining client, has
// its own lane. Nothing waits for that lane, because the edge holds back whatever must follow the document.
// The document is built once for all clients that need the same one, and copied once per node. It never
// overtakes its partition's earlier outputs, one of which tells the edge to expect it. At the edge, sockets
// take turns to write large frames, on half of the processors.
//
// A slow edge blocks no one. If the total backlog grows too large, the backlog of an edge that exceeds its
// share is dropped. That edge detects the gap, and its clients reconnect, to it or to another node. For large
// updates, only the next update is dropped, and only that room's sockets close. Applying backpressure to the
// partitions was rejected, because one bad network card would slow down all rooms.
//
// Two other ways to send the document to a joining client were considered. Through Redis, every join would
// add the document to the append-only file and delay everyone else. If an edge kept a replica of every room
// it has sessions in, the second join would need no transfer, but each room would take memory on each node,
// and there would be a second place for bugs.
package delivery
