// Package replog holds the cluster's replication logic, free of I/O and clocks.
//
// # An example
//
// Ann and Bob are in the room "plan". Ann's socket is at node A, and Bob's at node B. A node is called an edge in this
// role, and is known by its incarnation, an id that changes with every start. Each connection is a session. Rooms are hashed
// to a fixed number of partitions. Each partition has one log, a Redis stream, and one owner, here node C.
//
//  1. Ann moves a shape. Her message is an [Item]. A's [Sender] puts it, with whatever else waits, into its [Batch] number
//     7, and A appends that to the log. There it is an [Entry], and has an [ID].
//  2. C's [Cursor] passes the entry on, and C's [Replica] applies it. The last batch that C has from A is number 6, so this
//     one is no duplicate and follows no gap. The room's timestamp, which counts its changes, goes from 41 to 42.
//  3. Each result is an [Output]: an acknowledgement for Ann, and the change for Bob. C's [Fanout] puts them into one
//     [Bundle] for each edge. A's bundle also confirms batch 7, which A has kept until now.
//  4. B's [Receiver] has seen timestamp 41, so it passes 42 on to Bob. Had it seen only 40, it would close Bob's socket, and
//     his client would reconnect and catch up.
//  5. Later C's [SaveSchedule] decides on a [Saving]. C stores a [RoomCheckpoint] for each changed room, and trims the log. A
//     [PartitionCheckpoint], the log's base, keeps what the trimmed entries said about the edges: A has reached batch 7.
//  6. C dies, and node D claims the partition with the next epoch. D replays the log from its base, and computes the same rooms
//     and outputs as C did. The edges drop the outputs that they have had.
//
// Until D has loaded the checkpoint of "plan", that room is awaited: its items wait in a queue. If Redis loses its latest
// writes while the owner lives, the owner restores them from its memory. With an archive, which is a bucket or the
// application's storage, idle rooms leave Redis, and are thawed when they are needed again.
//
// # Rooms that wait
//
// Rooms are independent, so none waits for another. Items for a room that is not in memory wait while its
// checkpoint is loaded in the background, and the partition continues with other rooms (await.go). The log is
// trimmed only up to the first waiting entry. A new owner thus serves small rooms immediately, however large
// their neighbours are. Removing a dead node, which affects every room with sessions, blocks none of them.
// Edges track what they have received per room, so it does not matter to them that rooms are processed out of
// log order.
//
// There is one exception (Postponed). Long messages that keep overlapping would put off trims, restores and
// handovers forever. If one of these has waited a second, and only entries that came later still hold it up,
// the partition takes no entries until its rooms have caught up. It does not start such a pause while a room
// is being loaded.
//
// A room skips entries that its checkpoint already covers. The numbers of the edges' batches are checkpointed at the trim
// position, so a replay makes the same decision about every batch.
//
// # When to save
//
// Between checkpoints the log is the source of truth. A checkpoint writes whole slabs of 16 keys, so small
// edits scattered over a large room would cost a hundred times their size. Every two seconds the owner adds
// up the bytes that the changed rooms would write. It stores them only if the total is at most 4 times the
// log's size plus 32 bytes per second of the log's age, or if the log has reached a quarter of its limit (8
// MiB, or 60 000 small edits, which a new owner replays in about 0.1 s). Even the smallest save costs Redis
// as much as several appends, so a log that is being written without a pause is saved only every third time,
// unless it has reached 32 KiB. An idle room is stored on its own so that it can be evicted; the log is not
// trimmed in that case. Before a handover, a partition with more than 128 KiB of log is saved. A failed save
// is retried after 1 s, then 2 s, up to 30 s.
//
// # Receipts
//
// A new owner does not resend outputs that a checkpoint or a release covers, but Redis may have lost them
// from a stream before the edge read them. So it sends a receipt in their place: the last entry whose outputs
// the edge must have for a room (receipt.go). An edge that lacks them closes the room's sockets. A join whose
// answer was lost this way times out. Waiting for every edge to read its stream before a checkpoint or a
// handover was rejected, because one slow edge would hold up all partitions.
//
// # Detecting lost edits
//
// Edges retransmit unconfirmed batches. If the owner and log entries are lost together, an edge may be asked
// for batches that were already confirmed. It then closes its sockets, and the clients are asked to resend
// what they have (resync). Its node starts a new incarnation, but first hands over its own partitions,
// because Redis has just lost some of their data too. Detection does not need an edit: when an owner dies,
// the edges append an empty batch to each of its partitions where they have sessions, so the next owner
// reports what it knows about them. Also, whenever Redis may have lost data, an owner sends the edges the
// timestamp of each room with sessions. An edge that has seen a later timestamp closes that room's sockets
// (Replica.Compare).
//
// # Timestamps after a loss
//
// A room can lose edits that clients have seen, when its owner and Redis lose the same data or a backup is
// restored. It must not reuse their timestamps, or a client would mistake new edits for ones it already has.
// The loss shows when a client reports a timestamp later than the room's. The room's next change then takes
// its timestamp from the log entry's time, in units of 10 µs since 1970, which is higher than the room can
// ever have counted. The room records with its document that all timestamps in between are void
// (meta.Forgotten). A client that presents a void timestamp agrees with the room up to the rollback point,
// and the two exchange everything after it.
//
// A client's timestamp is only compared, never adopted: a made-up number must not exhaust the timestamp
// range. Edges track timestamps, so the owner reports the skipped range to them. If a room rolls back under
// live sessions, the edge closes them, so that the clients reconnect and report what they have seen. A random
// number would work as well as the time, except that it cannot be replayed. A fixed step would not work,
// because a room that loses the step would take the same step again.
//
// When Redis and the owner both lose an edit, no node knows the room's last timestamp, and the room must not
// reuse timestamps that clients may have seen. Redis generates a new replication id when it starts and when
// it is promoted from replica. In each log, append.lua marks the first entry appended under a different id.
// Reading the id doubles the cost of an append, so the script does it only if the edge has reconnected or the
// log has had no entry for 100 ms. Where scripts cannot read the id, it marks the first entry after each
// reconnect, and never after a pause alone. A room that has not changed since the mark takes its next timestamp from
// the clock, as described above. The mark is in the log and its position is in the partition's checkpoint, so
// all owners skip the same timestamps. An owner does the same for rooms that were not in memory when Redis
// rolled back, and after a gap in an edge's batches, because its predecessor may have seen the missing ones.
// Rooms also skip ahead after a Redis restart that lost nothing, which clients do not notice. A node's death
// alone changes no timestamp.
//
// # The simulator
//
// TestSimulation runs 10 000 worlds, each with one partition, three nodes, two busy rooms and a quiet one, a
// simulated clock and Redis, and clients that behave like the published one. The decision logic does no I/O and
// takes the time as an argument, so production and the simulator run the same code:
//
//   - What to append, apply and deliver, and to which edge: Sender, Replica, Fanout, CheckSequence, Receiver.
//   - When to save which rooms, whether to trim, and when to pause for that: Backlog, SaveSchedule, Saving.
//   - Which rooms may be evicted, and what a restore rebuilds and compares: Replica's Evict, Adopt,
//     CompareAll.
//   - How to read a log, and how much at once: Cursor, redisx.Allowance.
//   - When to renew the lease, and how long it is valid: liveness.Clock.
//   - Who is dead, and whether to claim: liveness.Judge.
//   - Whether to accept a reply: redisx.CheckRole.
//   - Whether Redis accepts an owner: checkpoint.Fence; the scripts fence, claim, release, retake, renew and
//     tombstone, in a Lua interpreter.
//
// The goroutines that connect these, the ring, the outbox, idle times, and the scripts that append, emit,
// save and trim are modelled. They are tested against a real Redis elsewhere. All nodes' clocks run at the
// same rate.
//
// A seed determines what runs next and which faults occur:
//
//   - Requests and replies are lost, appends arrive again later, and forwarded entries overtake each other.
//   - Nodes crash at any step, or pause and resume believing that they are still owners. Their rings
//     disagree.
//   - Partitions are handed over, bundles are dropped, an edge misses the edits before a join, and the engine
//     panics.
//   - Redis is unreachable, fills up, and replies late and in pieces. Long replies time out.
//   - Redis fails over behind one address, and nodes keep connections to the old master, which falls behind.
//   - Redis loses any suffix of its commands, including leases, claims and bundles. Either the owner restores
//     what was lost, or it dies or is replaced first and the clients supply it.
//
// In every world, nothing acknowledged may be lost, nothing may be applied twice (unless Redis and the owner
// both lose the record of it), every client must see every timestamp in order, and a replay must reach the
// owner's state. No node may act on an expired lease, or be taken for dead without having stalled. After the
// last fault, the partition must get an owner, dead edges must be removed, and the log must be trimmed.
//
// TestSimulationNeedsEveryGuard breaks guards in the shipped Go and Lua source, one at a time, and expects a
// violation for each. It builds with go test -overlay, so production has no switches for it.
package replog
