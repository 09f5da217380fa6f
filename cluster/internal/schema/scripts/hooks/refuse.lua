-- Counts the clients that a room refused until reportrefused.lua reports them. Returns 1 if there
-- is no space for the room.
-- KEYS: refusals (room → count, time of the last report, event text).
-- ARGV: room limit, room, count, text.
local known, count, reported = redis.call('HGET', KEYS[1], ARGV[2]), 0, '0'
if known then
  count, reported = string.match(known, '^(%d+) (%d+) ')
elseif redis.call('HLEN', KEYS[1]) >= tonumber(ARGV[1]) then
  return 1
end
redis.call('HSET', KEYS[1], ARGV[2], string.format('%.0f %s %s', count + ARGV[3], reported, ARGV[4]))
return 0
