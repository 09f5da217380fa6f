-- Records whether a room is due to be archived, and adds changes to its tail. Fenced.
-- KEYS: own, meta, log, base, due, tail.
-- ARGV: fence arguments, room, the time of its oldest unarchived change in ms or 0 if there is none,
-- the most bytes that the tail may have beforehand, changes.
if ARGV[7] == '0' then
  redis.call('ZREM', KEYS[5], ARGV[6])
else
  redis.call('ZADD', KEYS[5], ARGV[7], ARGV[6])
end
if redis.call('STRLEN', KEYS[6]) > tonumber(ARGV[8]) then
  redis.call('UNLINK', KEYS[6])
end
if ARGV[9] ~= '' then
  redis.call('APPEND', KEYS[6], ARGV[9])
end
return 1
