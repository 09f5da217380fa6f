-- Counts the clients that a room refused until reportrefused.lua reports them. Returns 1 if there
-- is no space for the room.
local refusals = KEYS[1] -- room → count, time of the last report, event text
local max_rooms = tonumber(ARGV[1])
local room, more, text = ARGV[2], ARGV[3], ARGV[4] -- more is added to the count

local known, count, reported = redis.call('HGET', refusals, room), 0, '0'
if known then
  count, reported = string.match(known, '^(%d+) (%d+) ')
elseif redis.call('HLEN', refusals) >= max_rooms then
  return 1
end
redis.call('HSET', refusals, room, string.format('%.0f %s %s', count + more, reported, text))
return 0
