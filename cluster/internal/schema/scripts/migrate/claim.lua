-- Makes the migrating node a partition's owner, if its migration is at the given stage.
-- KEYS: own. ARGV: the stage, the node's token.
-- Returns the new epoch, or 0 and the actual stage.
local own = redis.call('HMGET', KEYS[1], 'migration', 'epoch')
if own[1] ~= ARGV[1] then
  return { '0', own[1] or '' }
end
local epoch = string.format('%.0f', math.max((tonumber(own[2]) or 0) + 1, redis.call('TIME')[1] * 1e6))
redis.call('HSET', KEYS[1], 'epoch', epoch, 'owner', ARGV[2], 'released', '0', 'link', '0')
redis.call('HDEL', KEYS[1], 'cut', 'next', 'recent')
return { epoch, own[1] }
