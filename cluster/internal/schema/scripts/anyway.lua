-- Runs writes, even if Redis is full.
-- KEYS: the key of each write.
-- ARGV: for each write, its command, the number of arguments after the key, and those arguments.
redis.pcall('HDEL', KEYS[1], '') -- first, so that a full Redis accepts the rest; any key type works
local at, done = 1, 0
for _, key in ipairs(KEYS) do
  local last = at + 1 + ARGV[at + 1]
  done = redis.call(ARGV[at], key, unpack(ARGV, at + 2, last))
  at = last + 1
end
return done
