-- Returns 1 if any of a partition's data is in a version later than the given one, otherwise 0.
-- KEYS: base, log, the sets of rooms whose checkpoints are in later versions. ARGV: version.
-- Checking the start of the log is enough, since it is trimmed until no later version remains.
local function later(text)
  return text and #text > 0 and string.byte(text) > tonumber(ARGV[1])
end
for i = 3, #KEYS do
  if redis.call('EXISTS', KEYS[i]) == 1 then
    return 1
  end
end
if later(redis.call('HGET', KEYS[1], 'edges')) then
  return 1
end
for _, entry in ipairs(redis.call('XRANGE', KEYS[2], '-', '+', 'COUNT', 100)) do
  if later(entry[2][4]) then
    return 1
  end
end
return 0
