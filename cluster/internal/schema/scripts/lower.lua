-- Asks the nodes to write shared data in an earlier version for a while.
-- KEYS: lower. ARGV: version, duration in ms.
-- Returns the age of the request in ms.
redis.call('PEXPIRE', KEYS[1], ARGV[2]) -- first, so a full Redis accepts the rest
local time = redis.call('TIME')
local now = time[1] * 1000 + math.floor(time[2] / 1000)
local had = redis.call('HMGET', KEYS[1], 'version', 'since')
if had[1] and tonumber(had[1]) <= tonumber(ARGV[1]) then
  return now - had[2]
end
redis.call('HSET', KEYS[1], 'version', ARGV[1], 'since', string.format('%.0f', now))
redis.call('PEXPIRE', KEYS[1], ARGV[2])
return 0
