-- Makes the migrating node a partition's owner, if its migration is at the given stage.
-- Returns the new epoch, or 0 and the actual stage.
local own = KEYS[1]
local stage = ARGV[1]
local token = ARGV[2] -- the node's

local record = redis.call('HMGET', own, 'migration', 'epoch')
if record[1] ~= stage then
  return { '0', record[1] or '' }
end
local epoch = string.format('%.0f', math.max((tonumber(record[2]) or 0) + 1, redis.call('TIME')[1] * 1e6))
redis.call('HSET', own, 'epoch', epoch, 'owner', token, 'released', '0', 'link', '0')
redis.call('HDEL', own, 'cut', 'next', 'recent')
return { epoch, record[1] }
