-- Releases a partition whose rooms were converted. Its old log stays if some are unreadable. Fenced.
-- KEYS: the fence's keys, the unreadable rooms, the keys that were set aside...
-- Returns the number of unreadable rooms.
local unreadable = redis.call('ZCARD', KEYS[5])
if unreadable == 0 then
  redis.call('UNLINK', unpack(KEYS, 6))
end
redis.call('HSET', KEYS[1], 'migration', 'done', 'released', '1')
return unreadable
