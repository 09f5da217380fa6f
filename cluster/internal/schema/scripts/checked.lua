-- Records that the owner has checked the log up to an entry: Redis has all that the owner knows of
-- it, or a restore is under way. Removes the marks that append.lua left up to there. Fenced.
-- KEYS: own, meta, log, base. ARGV: fence arguments, the entry's id.
local ms, seq = string.match(ARGV[6], '(%d+)-(%d+)')
local left = ''
for mark, m, s in string.gmatch(redis.call('HGET', KEYS[2], 'unchecked') or '', '(%S+ (%d+)-(%d+) )') do
  if m - ms > 0 or (m == ms and s - seq > 0) then
    left = left .. mark
  end
end
redis.call('HSET', KEYS[2], 'unchecked', left)
return 1
