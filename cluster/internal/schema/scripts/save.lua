-- Writes some pages of a checkpoint ahead, or writes the rest and commits it, or removes obsolete
-- fields. Returns the resulting number of page fields. If the checkpoint in Redis is not the one
-- that this save is based on, writes nothing and returns that checkpoint's id.
-- KEYS: the fence's keys, meta, pages, sessions, live, rooms, and the room set of each format
-- version but the oldest.
-- ARGV: the fence's arguments, previous checkpoint id, new checkpoint id, room, kind ("ahead",
-- "changes", "whole" or "remove"), session count, format version minus the oldest version, and the
-- length-prefixed lists that are read below.
local has = redis.call('HGET', KEYS[5], 'id') or ''
local came = has == ARGV[7]
if not came and has ~= ARGV[6] then return has end

local at = 12
local function each(command, key)
  local last = at + tonumber(ARGV[at])
  at = at + 1
  while at <= last do
    local to = math.min(at + 999, last) -- unpack has a limit
    redis.call(command, key, unpack(ARGV, at, to))
    at = to + 1
  end
end

if ARGV[9] == 'remove' then
  each('HDEL', KEYS[6])
elseif not came then
  each('HSET', KEYS[6])
  if ARGV[9] ~= 'ahead' then
    if ARGV[9] == 'whole' then redis.call('DEL', KEYS[5], KEYS[7]) end
    each('HSET', KEYS[5])
    each('HSET', KEYS[7])
    each('HDEL', KEYS[7])
    each('HDEL', KEYS[6])
    redis.call(ARGV[10] == '0' and 'SREM' or 'SADD', KEYS[8], ARGV[8])
    if ARGV[9] == 'whole' and redis.call('EXISTS', KEYS[5]) == 1 then
      redis.call('ZADD', KEYS[9], 0, ARGV[8]) -- an edge has added it, but Redis may have lost that
    end
    for i = 10, #KEYS do
      redis.call(i - 9 == tonumber(ARGV[11]) and 'SADD' or 'SREM', KEYS[i], ARGV[8])
    end
  end
end
return redis.call('HLEN', KEYS[6])
