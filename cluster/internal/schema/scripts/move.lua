-- Switches the version in which all nodes write shared data.
-- KEYS: cfg. ARGV: the current version, then the names and values for the new one.
-- Returns 0 if the version has already changed.
if redis.call('HGET', KEYS[1], 'version') ~= ARGV[1] then
  return 0
end
local id = redis.call('HGET', KEYS[1], 'cluster') -- independent of the version
redis.call('DEL', KEYS[1])
redis.call('HSET', KEYS[1], unpack(ARGV, 2))
if id then
  redis.call('HSET', KEYS[1], 'cluster', id)
end
return 1
