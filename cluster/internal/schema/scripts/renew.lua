-- Renews a node's lease when Redis is full. A full Redis refuses commands that may need memory, but
-- not in a script that has already written. So this script first removes a nonexistent member.
local leases = KEYS[1]
local incarnation, expiry = ARGV[1], ARGV[2]

redis.call('ZREM', leases, '')
redis.call('ZADD', leases, expiry, incarnation)
return 1
