-- Stores one part of a large message beside its partition's log.
-- KEYS: the message.
-- ARGV: the number of preceding parts, the part, the TTL in ms unless a log entry refers to it.
-- Returns the number of parts now stored.
local has = redis.call('LLEN', KEYS[1])
if has == tonumber(ARGV[1]) then
  has = redis.call('RPUSH', KEYS[1], ARGV[2])
end
redis.call('PEXPIRE', KEYS[1], ARGV[3])
return has
