-- Runs writes, even if Redis is full.
local keys = KEYS -- the key of each write
local writes = ARGV -- for each write: its command, the number of arguments after the key, and those arguments

redis.pcall('HDEL', keys[1], '') -- first, so that a full Redis accepts the rest; any key type works
local at, done = 1, 0
for _, key in ipairs(keys) do
  local last = at + 1 + writes[at + 1]
  done = redis.call(writes[at], key, unpack(writes, at + 2, last))
  at = last + 1
end
return done
