-- Stores one part of a large message beside its partition's log.
-- Returns the number of parts now stored.
local message = KEYS[1]
local preceding = tonumber(ARGV[1]) -- the number of parts before this one
local part = ARGV[2]
local ttl_ms = ARGV[3] -- unless a log entry refers to the message

local has = redis.call('LLEN', message)
if has == preceding then
  has = redis.call('RPUSH', message, part)
end
redis.call('PEXPIRE', message, ttl_ms)
return has
