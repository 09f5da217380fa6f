// Package lease tracks which nodes are alive. Each node writes to Redis the time until which it may
// own partitions. If it cannot renew, it must stop acting as an owner before others can consider it
// dead. It stops after 0.8 of the TTL, when the lease expires in Redis. The others take time to
// confirm that the lease is missing, so they take over after slightly more than the full TTL.
//
// All leases are in one sorted set. Renewing a lease and checking all others takes one round trip,
// and the reply grows only with the number of dead nodes. A single key is also unaffected by slot
// migration in a Redis Cluster.
//
// # Timing
//
// These times are for a TTL of 2 s. Three times a second, a node writes its expiry time, 1.6 s ahead by
// Redis's clock, into the sorted set "leases". Once that time passes, it stops sending outputs. When it can
// renew again, it first checks which partitions other nodes have claimed. Nodes act on an expired or missing
// lease after another 0.4 s, during which they all poll every tenth of a second. If a node's own lease has
// also vanished or rolled back, Redis has lost data, and the node ignores expired and missing leases for 2 s.
//
// # Cost
//
// The reply to a renewal lists only the nodes that are not alive, except every two seconds, when it lists all
// nodes. All nodes renew at the same instants by Redis's clock, so Redis wakes up once for all of them.
// BenchmarkLeases measures the cost. A key per node would cost the square of the node count in polls. Because
// all leases are in one key, no node sends outputs while that key's shard of a Redis Cluster is down, just as
// with a single Redis. Gossiping leases was rejected: Redis is authoritative, and a node that cannot reach
// Redis must be detected.
package lease
