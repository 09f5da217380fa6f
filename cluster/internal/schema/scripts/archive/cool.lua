-- Removes a room that the archive holds. Fenced.
-- KEYS: own, meta, log, base, due, rooms, live, the room's checkpoint, document, sessions and tail,
-- and the room set of each format version but the oldest.
-- ARGV: fence arguments, room, the id of the archived checkpoint.
-- Returns 1 if it did.
local checkpoint = redis.call('HMGET', KEYS[8], 'id', 'applied')
if (checkpoint[1] or '') ~= ARGV[7] or redis.call('SISMEMBER', KEYS[7], ARGV[6]) == 1 then
  return 0
end
-- A replay of entries that the checkpoint covers would need its sessions.
local function parts(id)
  local ms, sequence = string.match(id or '0-0', '(%d+)-(%d+)')
  return tonumber(ms), tonumber(sequence)
end
local ms, sequence = parts(checkpoint[2])
local baseMS, baseSequence = parts(redis.call('HGET', KEYS[4], 'position'))
if ms > baseMS or (ms == baseMS and sequence > baseSequence) then
  return 0
end
redis.call('UNLINK', KEYS[8], KEYS[9], KEYS[10], KEYS[11])
redis.call('ZREM', KEYS[5], ARGV[6])
redis.call('ZREM', KEYS[6], ARGV[6])
for i = 12, #KEYS do
  redis.call('SREM', KEYS[i], ARGV[6])
end
return 1
