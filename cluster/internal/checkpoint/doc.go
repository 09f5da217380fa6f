// Package checkpoint stores a cluster's rooms in Redis, each as a paged document and its sessions.
// A save writes only the slabs that changed. See [Store].
//
// Every write by a partition's owner, here and in package cluster, goes through a [Fence]. The
// write is refused if another node now owns the partition, or if Redis has lost the owner's earlier
// writes.
//
// # The chain
//
// Redis can roll back, so every write by an owner (save, trim, release, a failed message) is a link in one
// chain per partition (chain.go). "own" holds the last link's number next to the epoch. A write script
// receives the link that Redis must have, its own number, and the last log entry that the owner has read. It
// compares, writes and sets the number atomically. If the link or the entry is missing, the owner knows that
// Redis has rolled back, whichever room is affected. The owner also checks before using a room it has just
// loaded, once a second, and after any Redis error. Checking all partitions takes one round trip of up to 271
// small scripts; those with no room in memory and no change for a minute take turns, once a minute each,
// until any check fails. In addition, each log entry carries its predecessor's id, so the owner detects a
// lost tail as soon as the next entry arrives.
//
// Redis may or may not have a link whose outcome is unknown, so the next write requires the last link known
// to have been written. A write that arrives late finds a later link and is refused.
//
// # Large rooms
//
// A slab is stored in parts of at most 16 KiB, and no Redis call reads more than about 1 MiB or writes more
// than 64 KiB. Large saves take turns with the uploads of large messages. This keeps a room or a single value
// of many megabytes from blocking other rooms or making a lease lapse.
package checkpoint
