-- Removes a room that the archive holds. Fenced.
-- Returns 1 if it did.
local base = KEYS[4] -- of the fence's keys
local due, rooms, live = KEYS[5], KEYS[6], KEYS[7]
local room_meta, pages, sessions, tail = KEYS[8], KEYS[9], KEYS[10], KEYS[11] -- the room's keys
local room = ARGV[6]
local archived_id = ARGV[7] -- of the checkpoint
local version_sets = { unpack(KEYS, 12) } -- the room set of each format version but the oldest

local checkpoint = redis.call('HMGET', room_meta, 'id', 'applied')
if (checkpoint[1] or '') ~= archived_id or redis.call('SISMEMBER', live, room) == 1 then
  return 0
end
-- A replay of entries that the checkpoint covers would need its sessions.
local function parts(id)
  local ms, sequence = string.match(id or '0-0', '(%d+)-(%d+)')
  return tonumber(ms), tonumber(sequence)
end
local ms, sequence = parts(checkpoint[2])
local baseMS, baseSequence = parts(redis.call('HGET', base, 'position'))
if ms > baseMS or (ms == baseMS and sequence > baseSequence) then
  return 0
end
redis.call('UNLINK', room_meta, pages, sessions, tail)
redis.call('ZREM', due, room)
redis.call('ZREM', rooms, room)
for _, set in ipairs(version_sets) do
  redis.call('SREM', set, room)
end
return 1
