-- Returns 1 if any of a partition's data is in a version later than the given one, otherwise 0.
-- Checking the start of the log is enough, since it is trimmed until no later version remains.
local base, log = KEYS[1], KEYS[2]
local version = tonumber(ARGV[1])
local later_sets = { unpack(KEYS, 3) } -- of the rooms whose checkpoints are in later versions

local function later(text)
  return text and #text > 0 and string.byte(text) > version
end
for _, set in ipairs(later_sets) do
  if redis.call('EXISTS', set) == 1 then
    return 1
  end
end
if later(redis.call('HGET', base, 'edges')) then
  return 1
end
for _, entry in ipairs(redis.call('XRANGE', log, '-', '+', 'COUNT', 100)) do
  if later(entry[2][4]) then
    return 1
  end
end
return 0
