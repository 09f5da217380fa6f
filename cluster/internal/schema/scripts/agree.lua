-- Agrees with the other nodes on the settings that all must share.
-- KEYS: cfg. ARGV: alternating names and values.
-- Returns the names and values that differ in Redis, alternating. If the version differs, only the
-- version is returned, since the rest depends on it. If nothing differs, missing fields are
-- written.
-- The cluster id is handled elsewhere.
local mine, other = {}, {}
for i = 1, #ARGV, 2 do
  mine[ARGV[i]] = ARGV[i + 1]
end
local version = redis.call('HGET', KEYS[1], 'version')
if version and mine.version and version ~= mine.version then
  return {'version', version}
end
local have = redis.call('HGETALL', KEYS[1])
for i = 1, #have, 2 do
  if have[i] ~= 'cluster' and mine[have[i]] ~= have[i + 1] then
    other[#other + 1] = have[i]
    other[#other + 1] = have[i + 1]
  end
  mine[have[i]] = nil
end
if #other == 0 then
  for name, value in pairs(mine) do
    redis.call('HSET', KEYS[1], name, value)
  end
end
return other
