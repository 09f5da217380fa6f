-- Ends the migration, unless another node has. Old nodes refuse the parameters that it writes.
local cfg = KEYS[1]
local settings = ARGV -- alternating names and values

if redis.call('HDEL', cfg, 'schema') == 1 then
  redis.call('HSET', cfg, unpack(settings))
end
return 1
