-- Returns the fields and values of a room's checkpoint and sessions, and of its pages if they are
-- small.
-- KEYS: checkpoint, sessions, pages. ARGV[1]: how many bytes are small.
local pages, size = {}, math.huge
if redis.call('HLEN', KEYS[3]) <= 16 then
  size = 0
  for _, field in ipairs(redis.call('HKEYS', KEYS[3])) do
    size = size + redis.call('HSTRLEN', KEYS[3], field)
  end
end
if size <= tonumber(ARGV[1]) then
  pages = redis.call('HGETALL', KEYS[3])
end
return { redis.call('HGETALL', KEYS[1]), redis.call('HGETALL', KEYS[2]), pages }
