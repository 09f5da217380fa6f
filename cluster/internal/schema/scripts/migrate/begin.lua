-- Marks the start of the migration, unless it is already over.
-- Returns 1, or 0 if it is over.
local cfg = KEYS[1]
local mark = ARGV[1]

if redis.call('HEXISTS', cfg, 'version') == 1 then
  return 0
end
redis.call('HSET', cfg, 'schema', mark)
return 1
