// Package owner is the side of a node that owns partitions. It claims them, computes their rooms
// from the log, sends the outputs to the edges, checkpoints the rooms, trims the log, and hands
// partitions over.
//
// # An example
//
// The room "plan" is hashed to partition 5. The ring, a consistent hash of the nodes, assigns that partition to node C. Ann
// has a socket at node A, which is called an edge in that role. Package replog explains entries, items and outputs.
//
//  1. C claims the partition in Redis and gets epoch 12. Its tenure begins: the time for which it owns the partition in
//     that epoch. Each of its writes carries the epoch, and Redis refuses it once another node has claimed epoch 13. That
//     check is the fence. C's writes also form a chain, each naming the one before, which shows whether Redis has lost any.
//  2. C replays the log, and then serves it. An entry with Ann's join arrives, but "plan" is not in memory. The room is
//     awaited: its items wait while it is loaded, and the other rooms go on.
//  3. The load passes three gates, one for each scarce thing. admission asks whether a new room is welcome at all. It comes
//     before the join is in the log, which is the last moment at which a join can be refused. loadQueue gives out the CPU
//     for parsing, so that the hundreds of loads after a takeover do not stall the running rooms. memoryQueue holds a load
//     that the log already requires until there is memory for it. On a calm node, none of them waits.
//  4. If "plan" does not fit, Ann is told to retry later. But its items are in the log, which cannot be trimmed until they are
//     applied. So the room is loaded as a victim: it lets nobody in, applies its items, is saved and is evicted.
//  5. Otherwise C applies Ann's edits, and sends the outputs to A. Now and then it saves the changed rooms as checkpoints, and
//     trims the log. A barrier first waits until the outputs are sent: a later owner could not compute those of trimmed entries.
//  6. When C shuts down, it hands the partition over: it releases it in Redis, and tells node D, which claims epoch 13. If C
//     dies instead, its lease in Redis runs out, and D takes over.
//
// A large message is not in the log: its entry refers to a text under a key of its own, which the owner fetches. An archive
// is a bucket, or the application's own storage, that keeps the rooms for good. A room is gone if the application has
// removed it from there.
//
// # Parts
//
// [Ownership] decides which partitions the node owns. Each runs as one goroutine with a
// [replog.Replica] until another node owns it. Start with partition.go, which has the loop and passes
// each event to a part. The parts share a tenure, which has the fence and the phase.
//
//   - An entry is forwarded by an edge (forwarded.go) or read (readers), and waits in the entryQueue.
//     Its outputs leave through the emitter, and its events through the reporter.
//   - The loader loads a room from the source while the others continue, in the order of the node's
//     loadQueue, and residentRooms evicts it.
//   - The saver checkpoints rooms and trims the log (logState). The restorer rewrites what Redis has
//     lost, which the verifier detects.
//   - With an archive, the tenure has an archiver.Partition, which the loader, the saver and residentRooms call.
//   - handover gives the partition to another node, at the pace of the node's handOverSlots.
//   - admission keeps it within the memory budget, together with the node's memoryQueue (victims.go has both sides).
//   - The watchdog and stop.go handle items that hang and data that this node cannot read.
//
// Lock order: readers.mu before Ownership.mu, and verifier.mu before the locks of the chains.
//
// # Phases and guarantees
//
// The phases of a tenure are catching up, replaying, serving, stopped and releasing. A restore is not a
// phase, because the partition goes on meanwhile.
//
// Each part gives one guarantee:
//
//   - loader: a room that waits for its checkpoint, a large text or slow work delays no other room.
//   - emitter, reporter: outputs and events leave in order; a barrier waits until they have.
//   - saver: one save at a time: the barrier, then the checkpoints, then the trim.
//   - restorer: what Redis has lost is written again from memory.
//   - handover: the release comes after the barrier, and never during a restore.
//   - admission, residentRooms: loads fit the memory budget, and only saved, idle rooms are evicted.
//   - watchdog: an item that hangs or kills its owner is counted for the next one.
//
// # Reading the log
//
// An owner could read its logs with a blocking command, but that would cost Redis as much as the append, and
// more as the number of logs grows. Instead, the append returns the batch's log position and its predecessor,
// and the edge forwards both to the owner, over the link or directly if it is the owner itself (forwarded.go).
// The owner applies entries that are next in sequence. An edge knows an owner only from its outputs, so it
// also forwards to the ring's choice if that differs. The owner reads from Redis what it missed: at once if a
// later entry reveals a gap, and otherwise ten times a second, in one command for all logs that have paused.
// Correctness does not depend on forwarding. Blocking reads are used for quiet logs and for logs written by
// edges without a link. In a sharded Redis, a command cannot span partitions, and a blocking read for each
// would take 271 connections. There those logs are polled too, one command each in a pipeline: the quiet ones
// four times a second, the others every 5 ms, or less often if they are many.
//
// # Memory
//
// Every load reserves memory (budget.Opening), which takes no waiting while there is enough. An edge requests
// admission first if the room is large, or if the owner gossips that its memory is scarce. Any other load, as
// after a takeover or when the gossip is late, can only be delayed. It waits in one queue per node
// (memoryqueue.go), rooms with waiting edits first. So memory decides when an entry is applied, but never its result.
//
// Rooms without sessions are evicted first. If a room still does not fit after a fresh GC, it is refused: the
// edges are told to close its waiting sessions with 1013, which stops its items from piling up. The items stay
// in the log, and a handover leaves them to the next owner. They keep the log from being trimmed, so refused
// rooms are loaded a second later, a few at a time, as victims, in the memory that open rooms leave free. A victim is a room that
// is loaded only to apply its items, and it admits no joins or requests. Its sessions are closed by ordinary log
// items, and it is saved and evicted. Evicting rooms with their sessions was rejected: the next cursor move would
// load them again.
//
// A load is required if it cannot wait for that: during a restore, when 8 MiB of messages are waiting, when the
// log is half full or has erased content, during a rollback, or when an operator moderates the room.
// It goes next. Only if it would
// exceed the memory limit do open rooms become victims, the largest first. Eviction may be impossible, as when
// saves fail, so one required load goes ahead once the queue has made no progress for 30 seconds, or for one second if
// the node has no rooms.
//
// # Slow entries
//
// Applying a message can be slow. A message with a million fields takes seconds, and so does deleting a room
// with that many components. A partition has one goroutine, so such an entry runs in a separate goroutine
// with exclusive access to its room (replog.Work). Only that room waits. The result is the same, because
// rooms are independent. Such work, and every entry over 2 KiB, needs a slot of the node's shared CPU limit
// (flow.CPU). Otherwise, with many flooded partitions runnable at once, an edit in another one would wait for
// the scheduler.
//
// # Messages that break the engine
//
// A message that makes the engine panic is tried twice. Each failure is counted in Redis before the next
// attempt and before any output is sent, so the next owner skips the same messages. If the second attempt
// succeeds, the count is removed, again before any output is sent. An acknowledged message thus gets both
// attempts in every replay.
//
// A message can also crash the process (stack overflow, out of memory), and then each successive owner,
// before a failure can be counted. Counting every message before trying it would double the Redis calls for
// all edits. Instead, Redis counts how many owners of a partition have died since one last survived replaying
// its log. After two in a row, the next owner records each entry before applying it, until it has survived
// the replay (watchdog.go). If it dies too, its successor knows which entry was responsible and counts each
// of its items before applying that item. A message therefore crashes at most five processes. The cost is one
// call per entry during the replay of one partition.
//
// A message that hangs the engine counts as a failed attempt after 30 s. A goroutine cannot be killed, so it
// is abandoned along with its replica, and the partition is claimed again. The CPU core it occupies is lost
// until the node restarts, and the node logs this. Exiting instead was rejected: one message would close all
// of a node's sockets, twice.
//
// # Restoring what Redis has lost
//
// When the chain of its writes shows that Redis has rolled back (see package checkpoint), the owner restores
// (restorer.go):
//
//  1. It resumes the chain (retake.lua): it holds the claim again, and new entries come after everything it
//     has read.
//  2. It adopts the state that only Redis has: rooms that are not in memory, from their current checkpoints
//     and the current log. Because Redis rolled back as a whole, these are consistent, even if the log had
//     been trimmed since.
//  3. It saves all rooms in memory, small ones first, and trims. The partition keeps running meanwhile but is
//     not handed over.
//
// If the owner dies before step 3 is done, it has acknowledged entries on top of edits that only clients now
// have. The next owner must not give those entries the same timestamps, or these clients would seem up to
// date. So step 1 leaves a mark that the trim removes, and a claim that finds the mark records a void: from
// there on, timestamps continue from the time of that claim (replog/void.go). Redis can lose that mark too,
// in a second rollback, and keep entries that were appended before step 1. So append.lua leaves a mark of its
// own with the first entry after a possible loss (see package replog). The owner removes that mark once it
// knows that nothing was lost, or has begun to restore it. Pausing the partition during a restore was
// rejected: small rooms would wait for large ones, and nobody could delete a room to make space in a full
// Redis.
//
// The owner keeps a room in memory for at least five seconds after its last entry or restore, so that it
// still has what Redis loses. Then a check of Redis must succeed before the room is evicted, so the room stays during an outage.
// A release lists the rooms used in those five seconds, and the next owner loads them. If a room is evicted
// later and reloaded after Redis has lost its checkpoint, the check after the load detects this. While Redis
// may have lost data, no node claims a partition that appears free: its live owner reclaims it first.
//
// # Unreadable data
//
// Unreadable data is never skipped (stop.go), because the entry or checkpoint contains acknowledged work. Its
// partition stops there, and no other partition does. Nothing more in it is applied, saved or trimmed. Its
// clients wait and may fill a quarter of a node's buffer; after that, new clients are asked to retry later.
// If another member can read the data, the partition is handed to that member, regardless of the ring, until
// it is trimmed. Otherwise the owner retries every five seconds. A single room checkpoint with an unknown
// version also stops the partition: closing only that room would skip its log entries.
//
// A checkpoint that is corrupt in a known version closes only its room, whose items are refused. The owner lists
// the room in [checkpoint.Damaged] and leaves its keys alone. A restore or an erasure that finds the room in that list
// allows a replacement, and is sent again. The load for it then stores a new checkpoint (replace.go). The permission is not
// in the log, but the new checkpoint's position comes after all refused items, so every owner replays the same room.
package owner
