-- Returns the fields and values of a room's checkpoint and sessions, and of its pages if they are
-- small.
local checkpoint, sessions, document = KEYS[1], KEYS[2], KEYS[3]
local small_bytes = tonumber(ARGV[1])

local pages, size = {}, math.huge
if redis.call('HLEN', document) <= 16 then
  size = 0
  for _, field in ipairs(redis.call('HKEYS', document)) do
    size = size + redis.call('HSTRLEN', document, field)
  end
end
if size <= small_bytes then
  pages = redis.call('HGETALL', document)
end
return { redis.call('HGETALL', checkpoint), redis.call('HGETALL', sessions), pages }
