-- Asks the nodes to write shared data in an earlier version for a while.
-- Returns the age of the request in ms.
local request = KEYS[1]
local version, ttl_ms = ARGV[1], ARGV[2]

redis.call('PEXPIRE', request, ttl_ms) -- first, so a full Redis accepts the rest
local time = redis.call('TIME')
local now = time[1] * 1000 + math.floor(time[2] / 1000)
local had = redis.call('HMGET', request, 'version', 'since')
if had[1] and tonumber(had[1]) <= tonumber(version) then
  return now - had[2]
end
redis.call('HSET', request, 'version', version, 'since', string.format('%.0f', now))
redis.call('PEXPIRE', request, ttl_ms)
return 0
