-- Declares a node permanently dead, unless its lease is valid and its death is unproven.
-- Returns 1, or 0 if the node is alive.
local leases = KEYS[1]
local incarnation, tombstone = ARGV[1], ARGV[2]
local is_proven = ARGV[3] == '1'
local keep_ms, keep_count = ARGV[4], ARGV[5] -- how long and how many tombstones are kept

local time = redis.call('TIME')
local now = time[1] * 1000 + math.floor(time[2] / 1000)
if not is_proven and tonumber(redis.call('ZSCORE', leases, incarnation) or '0') > now then
  return 0
end
redis.call('ZREM', leases, incarnation)
redis.call('ZADD', leases, 'NX', string.format('%.0f', now), tombstone)
redis.call('ZREMRANGEBYSCORE', leases, '-inf', string.format('%.0f', now - keep_ms))
local over = redis.call('ZCOUNT', leases, '-inf', string.format('%.0f', now))
if over > tonumber(keep_count) then
  redis.call('ZREMRANGEBYRANK', leases, 0, over - keep_count - 1)
end
return 1
