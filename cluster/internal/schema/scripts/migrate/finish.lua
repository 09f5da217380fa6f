-- Releases a partition whose rooms were converted. Its old log stays if some are unreadable. Fenced.
-- Returns the number of unreadable rooms.
local own = KEYS[1] -- of the fence's keys
local unreadable_rooms = KEYS[5]
local old_keys = { unpack(KEYS, 6) } -- those that were set aside

local unreadable = redis.call('ZCARD', unreadable_rooms)
if unreadable == 0 then
  redis.call('UNLINK', unpack(old_keys))
end
redis.call('HSET', own, 'migration', 'done', 'released', '1')
return unreadable
