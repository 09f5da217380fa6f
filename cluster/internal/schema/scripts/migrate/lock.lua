-- Takes, renews or releases the lock, which also tells waiting nodes how far its holder is.
-- Returns the progress of another holder, or an empty string.
local lock = KEYS[1]
local token, progress = ARGV[1], ARGV[2] -- the holder's
local ttl_ms = ARGV[3] -- 0 releases the lock

local held = redis.call('HMGET', lock, 'token', 'progress')
if held[1] and held[1] ~= token then
  return held[2]
end
redis.call('HSET', lock, 'token', token, 'progress', progress)
redis.call('PEXPIRE', lock, ttl_ms)
return ''
