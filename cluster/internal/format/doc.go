// Package format defines the single version of all data that a cluster's nodes share: log entries,
// outputs from owners to edges, checkpoints, the parameters in Redis, and gossip metadata.
//
// A build reads what is stored in versions [Oldest] through [Newest], and writes [OldestWritten] through [Newest]. The nodes
// agree on which version to write, because all of them must be able to read it; see cluster/version.go. A change to any of
// these formats, or to the ring, creates a new version of all of them. The code that reads log entries and checkpoints stays.
//
// A change to what the engine makes of a log entry needs a new version too, because every owner must
// get the same room from the same log. Version 2 has the encodings of version 1, with these changes:
//
//   - Its batches are applied in the engine's second edition, and may ask for a restore or
//     have a [room.Guard].
//   - The grant of a join or a regrant is followed by its subject.
//   - A session in a checkpoint may have a [engine.LaterState].
//   - Rooms may have left Redis for the archive.
//
// In version 3, batches are applied in the engine's third edition, and may end with their edge's rules.
// Every grant in a batch or a bundle has a role, and an item may be preceded by the offer of one.
//
// In version 4, batches are applied in the engine's fourth edition, and a grant in a bundle is followed by its subject.
//
// Version 5 has the encodings of version 4. Its batches are applied in the engine's fifth edition.
//
// In version 6, a checkpoint's slabs are binary (internal/engine/document/slabcodec.go), and the ring has a lower bound.
//
// Version 7 has the encodings of version 6. Its batches are applied in the engine's seventh edition, which has conditional edits.
//
// # Changing the version
//
// The nodes store the version that they write in the Redis key "cfg". Each node checks it every second, and
// writes no version later than every gossip member can read.
//
//   - A node that finds a version before [OldestWritten] waits until every lease has ended, and then raises the version
//     in one step. Old log entries are replayed, and old checkpoints stay until their rooms are saved again.
//   - The version rises automatically once, for five seconds, every member supports a later one and every
//     node with a lease is a member.
//   - An older build that wants to join after that requests a downgrade, through a key that expires in ten
//     seconds. The other nodes switch to the earlier version and rewrite any later-version data in Redis
//     (owner/saver.go). Logs are checkpointed and trimmed. Rooms are rewritten a few at a time, from a Redis
//     set of their names. The old node polls for remaining data, reports the amount in /readyz, and joins
//     when none is left. A rollback thus works like an upgrade: replace the nodes one by one.
//   - If the version rises just as an older node joins, that node requests a downgrade in the same way. Its
//     partitions may stop in the meantime.
//   - A request for a version before [OldestWritten] is deleted, so its sender never joins.
//
// The ring is versioned too. Nodes compute it with the parameters of the version they write, so everything
// about it can change except the number of partitions. No partition is handed over under a new ring until all
// nodes have that ring.
//
// The build tag weftnext makes a Weft with the next format version, which has an extra field in each format
// and a different ring. The fault tests upgrade a cluster to it and roll back.
package format
