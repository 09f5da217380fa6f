-- Renews a node's lease when Redis is full. A full Redis refuses commands that may need memory, but
-- not in a script that has already written. So this script first removes a nonexistent member.
-- KEYS: leases. ARGV: incarnation, lease expiry.
redis.call('ZREM', KEYS[1], '')
redis.call('ZADD', KEYS[1], ARGV[2], ARGV[1])
return 1
