-- Takes, renews or releases the lock, which also tells waiting nodes how far its holder is.
-- KEYS: the lock. ARGV: the holder's token, its progress, the lock's lifetime in ms (0 releases it).
-- Returns the progress of another holder, or an empty string.
local held = redis.call('HMGET', KEYS[1], 'token', 'progress')
if held[1] and held[1] ~= ARGV[1] then
  return held[2]
end
redis.call('HSET', KEYS[1], 'token', ARGV[1], 'progress', ARGV[2])
redis.call('PEXPIRE', KEYS[1], ARGV[3])
return ''
