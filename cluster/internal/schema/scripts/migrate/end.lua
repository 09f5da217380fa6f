-- Ends the migration, unless another node has. Old nodes refuse the parameters that it writes.
-- KEYS: cfg. ARGV: alternating names and values.
if redis.call('HDEL', KEYS[1], 'schema') == 1 then
  redis.call('HSET', KEYS[1], unpack(ARGV))
end
return 1
