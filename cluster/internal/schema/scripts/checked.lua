-- Records that the owner has checked the log up to an entry: Redis has all that the owner knows of
-- it, or a restore is under way. Removes the marks that append.lua left up to there. Fenced.
local meta = KEYS[2] -- of the fence's keys
local entry_id = ARGV[6]

local ms, seq = string.match(entry_id, '(%d+)-(%d+)')
local left = ''
for mark, m, s in string.gmatch(redis.call('HGET', meta, 'unchecked') or '', '(%S+ (%d+)-(%d+) )') do
  if m - ms > 0 or (m == ms and s - seq > 0) then
    left = left .. mark
  end
end
redis.call('HSET', meta, 'unchecked', left)
return 1
