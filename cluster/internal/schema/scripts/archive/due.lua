-- Records whether a room is due to be archived, and adds changes to its tail. Fenced.
local due, tail = KEYS[5], KEYS[6]
local room = ARGV[6]
local since_ms = ARGV[7] -- the time of its oldest unarchived change, or 0 if there is none
local max_tail_bytes = tonumber(ARGV[8]) -- before the changes are added
local changes = ARGV[9]

if since_ms == '0' then
  redis.call('ZREM', due, room)
else
  redis.call('ZADD', due, since_ms, room)
end
if redis.call('STRLEN', tail) > max_tail_bytes then
  redis.call('UNLINK', tail)
end
if changes ~= '' then
  redis.call('APPEND', tail, changes)
end
return 1
