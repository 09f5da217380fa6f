// Package archiver writes a cluster's rooms to the archive, removes unused ones from Redis, and brings
// them back. Each owned partition has a [Partition]. Three rules hold:
//
//  1. The archive receives only states that Redis has accepted as checkpoints (write.go).
//  2. An owner applies nothing to a room until Redis has a checkpoint for it (thaw.go).
//  3. A checkpoint leaves Redis only when the archive holds the same document (cool.go).
//
// So a room without a checkpoint has all its acknowledged edits in the archive, unless Redis has lost
// data. Changes that a checkpoint covers and the archive lacks are in the room's tail (tail.go).
//
// # Writing
//
// The owner keeps a room's unarchived changes in memory. A replay skips what a checkpoint covers, so before
// each checkpoint it also appends them to the room's tail in Redis, and adds the room to the partition's set
// of due rooms. A successor inherits both, so handovers do not wait. Each change names the timestamp before
// it, and the archive takes those that lead from its state to the checkpoint. A tail therefore needs no trimming,
// and may have duplicates or holes: a hole costs a gap in the history and a snapshot, never an edit. When a room's
// interval is over, the owner checkpoints it, writes it, and empties the tail. A room stays in memory until then,
// unless memory is short.
//
// # Fencing
//
// The owner reads the head's tag, confirms in Redis that it is still the owner, and writes on that tag. Any
// later owner's write changes the tag, so a paused owner overwrites nothing. A plain room.Storage has no
// tags, and there a pause between the confirmation and the write can.
//
// # Going cold (cool.go)
//
// The owner verifies an unused room in the archive. One fenced script then removes it, if the checkpoint is
// unchanged, has no sessions, and the log is trimmed past it. A lock keeps that script apart from a load.
// A room is unused after ColdAfter, or sooner if Redis needs its space or only a backend has used it (early.go).
//
// # Coming back (thaw.go)
//
// A room without a checkpoint stays awaited while the owner reads the archive and saves a checkpoint, even an
// empty one, at the position before the first waiting item (replog/thaw.go). After five seconds the waiting
// items are refused, and the log is trimmed past them. Reads of that room then fail at once for a while, and
// all reads if another room's read times out too, because a partition with waiting rooms is neither trimmed nor
// handed over. Backend reads use the archive directly. The price is that opening a cold or new room takes
// three archive round trips and a Redis save, and fails during an outage.
//
// # One holder
//
// The archive's marker has the cluster's token, which the nodes also keep in a Redis key that expires. A node
// that starts without finding it there probes the archive for another holder, and is refused if another cluster
// answers. Redis also records the latest write to the archive. If the archive lacks that write, it has rolled back:
// every room in Redis is compared with its head, and older heads resume from the clock
// (store/archive/internal/lease).
//
// # Losing Redis
//
// A claim that creates a partition records a void, so all its rooms resume from the clock, even those that
// were never archived. The partition also gets a random "born", which each head carries: positions in another
// log are not compared. After any possible loss, and after an owner without the archive, every room in Redis
// is compared with its head (adopt.lua). That is also how existing rooms are copied when the archive is
// switched on. A head with changes that the room lacks is sent to the room through the log, and merged as the
// answer to a resync is.
//
// # Nodes without the archive
//
// Such nodes would mistake a cold room for an empty one (agree.go). Rooms go cold only once all nodes have it.
// From then on, a node without it is refused, until Node.Warm has brought every room back. That state is in Redis, so any
// node can join an emptied one. admit.go keeps the two kinds from serving together there, and archivemerge.go
// gives the archive's content to rooms that were created without it.
//
// # An application's storage (appstorage.go)
//
// A single node may have used it while no node of the cluster ran. So the first claim of a partition after that
// records a void: the rooms' next edits get later timestamps than that node's, and every room is compared with its
// document in the background. rejected.go and gone.go handle the rooms that the storage rejects.
//
// # Stopping
//
// The last node to leave claims the partitions that still have entries or due rooms, archives them, and
// releases them again. That also covers nodes that stop at the same moment.
//
// # Race conditions
//
// Each test fails when its guard is removed.
//
//   - A paused owner's write lands on a later one. Guard: the head is swapped on its tag
//     (TestPausedOwnerCannotOverwrite in store/archive).
//   - A former owner reads the current tag, and retries. Guard: Confirm after every read
//     (TestOwnerAsksRedisAfterReadingTheHead, TestOwnershipIsConfirmedAfterEveryRead in store/archive).
//   - The head changes, and a replay starts from another document. Guard: by rule 2, Thaw saves first
//     (TestReplayDoesNotDependOnTheArchive).
//   - A replay applies a write that was refused. Guard: the checkpoint precedes the waiting items
//     (TestReplaySkipsWhatWasRefusedDuringAnOutage).
//   - That position hides a loss, and timestamps repeat. Guard: a thaw adds a gap
//     (TestColdRoomIssuesNoTimestampTwiceAfterARollback).
//   - A removed room's entries are replayed without its sessions. Guard: cool.lua waits for the trim
//     (TestRoomStaysInRedisUntilItsLogIsTrimmed).
//   - A new Redis's clock is behind, and its entries are skipped. Guard: "born"
//     (TestNewRedisWhoseClockIsBehind).
//   - A read that hangs stalls the partition. Guard: fetchTimeout (TestArchiveOutage).
//   - A sweep deletes an upload that is about to be named. Guard: list, swap the head, then delete
//     (TestSweepBetweenUploadAndSwap in store/archive).
//   - A late save revives an erased room. Guard: heads are never deleted (TestErasure in store/archive).
//   - A node without the archive mistakes a cold room for an empty one. Guard: Admit (TestSwitchingTheArchiveOnAndOff).
package archiver
