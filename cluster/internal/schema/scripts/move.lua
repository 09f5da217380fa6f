-- Switches the version in which all nodes write shared data.
-- Returns 0 if the version has already changed.
local cfg = KEYS[1]
local current_version = ARGV[1]
local settings = { unpack(ARGV, 2) } -- of the new version: alternating names and values

if redis.call('HGET', cfg, 'version') ~= current_version then
  return 0
end
local id = redis.call('HGET', cfg, 'cluster') -- independent of the version
redis.call('DEL', cfg)
redis.call('HSET', cfg, unpack(settings))
if id then
  redis.call('HSET', cfg, 'cluster', id)
end
return 1
