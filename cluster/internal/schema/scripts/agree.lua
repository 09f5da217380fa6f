-- Agrees with the other nodes on the settings that all must share.
-- Returns the names and values that differ in Redis, alternating. If the version differs, only the
-- version is returned, since the rest depends on it. If nothing differs, missing fields are
-- written.
-- The cluster id is handled elsewhere.
local cfg = KEYS[1]
local settings = ARGV -- alternating names and values

local mine, other = {}, {}
for i = 1, #settings, 2 do
  mine[settings[i]] = settings[i + 1]
end
local version = redis.call('HGET', cfg, 'version')
if version and mine.version and version ~= mine.version then
  return {'version', version}
end
local have = redis.call('HGETALL', cfg)
for i = 1, #have, 2 do
  if have[i] ~= 'cluster' and mine[have[i]] ~= have[i + 1] then
    other[#other + 1] = have[i]
    other[#other + 1] = have[i + 1]
  end
  mine[have[i]] = nil
end
if #other == 0 then
  for name, value in pairs(mine) do
    redis.call('HSET', cfg, name, value)
  end
end
return other
