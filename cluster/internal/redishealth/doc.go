// Package redishealth checks whether a Redis is usable as configured, turns its errors into messages
// that say what to do, and tracks how much memory it has left ([Headroom]).
//
// # Before Redis is full
//
// Redis is scarce once it has only two reserves left (see below). A backend's requests are admitted up to there (claim.go). Beyond
// it, a request waits if cooling can make its space, and is refused otherwise. Deletions and moderation are admitted
// anyway (overdraft.go). Redis may hold other data too, so the nodes estimate what cooling can free (usage.go).
//
// # When Redis is full
//
// During a peak, it is the logs that fill Redis. Checkpoints and trims free them, but only after the outputs
// have been sent, and sending requires a lease. All of these must therefore work while Redis refuses writes
// that need memory (noeviction). Only appends may wait.
//
// Since 6.2, a full Redis refuses a script's first write if it needs memory. After a first write that needs
// none, it refuses nothing, because it cannot stop a script halfway. So everything except append.lua either
// starts with such a write or falls back to one when refused. The lease and emit.lua use the fallback.
// emit.lua then puts up to 1 MiB into an edge's stream, which the edge reads and trims immediately. The
// script flag allow-oom expresses the same thing more clearly, but requires Redis 7.0. See [redisx.ForceWrite].
//
// Operator actions also go through the logs: deleting rooms to free space, kicking clients, inspecting rooms.
// These items are small and marked urgent. For a full partition, append.lua still accepts them, along with
// whatever must precede them.
//
// Appends stop before Redis would refuse them, when free memory falls to an eighth of maxmemory or 256 MiB,
// whichever is less. Every node checks once a second, and sooner if it has appended its share of the
// remaining space. A write that Redis refuses also counts, until a probe of the same kind succeeds. A node that finds Redis full treats the logs as
// full, and its partitions save everything, cheapest rooms first, and trim. Checking memory in every append
// script was rejected: INFO costs as much as the append. A limit on the total size of all logs was also
// rejected: no node knows how much memory documents and other users of Redis take.
package redishealth
