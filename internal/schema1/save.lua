-- Writes pages of a checkpoint, and completes it if its fields are given. Returns 1. If Redis has
-- another checkpoint than the one that this follows, it writes nothing and returns that one's id.
-- KEYS: own, checkpoint, pages, sessions, live.
-- ARGV: epoch, owner, id of the previous checkpoint, id of this one, room, and then three lists of
-- fields and values, each after its length: pages, checkpoint, sessions.
local has = redis.call('HGET', KEYS[2], 'id') or ''
if has == ARGV[4] then return 1 end -- a repeated call
if has ~= ARGV[3] then return has end

local at = 6
local function set(key)
  local length = tonumber(ARGV[at])
  for i = at + 1, at + length, 2 do redis.call('HSET', key, ARGV[i], ARGV[i + 1]) end
  at = at + length + 1
  return length
end

-- A full Redis refuses only a script's first write, so the pages come before any deletion.
set(KEYS[3])
if ARGV[at] == '0' then return 1 end
redis.call('DEL', KEYS[2], KEYS[4])
set(KEYS[2])
redis.call(set(KEYS[4]) == 0 and 'SREM' or 'SADD', KEYS[5], ARGV[5])
for _, field in ipairs(redis.call('HKEYS', KEYS[3])) do
  if string.match(field, '@(.*)$') ~= ARGV[4] then redis.call('HDEL', KEYS[3], field) end
end
return 1
