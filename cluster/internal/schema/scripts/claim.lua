-- Makes a node the owner of a partition, if the epoch is still the one that the node saw.
-- Returns the new epoch, the position up to which the previous owner sent all outputs (if it
-- released), the fields and values of base, and the rooms in use just before the release. Returns
-- nil if the epoch has changed.
--
-- After a claim all four keys exist. In a Redis Cluster, a script can run during a slot migration
-- only if all its keys exist.
local own, meta, log, base = KEYS[1], KEYS[2], KEYS[3], KEYS[4]
local epoch_seen = tonumber(ARGV[1])
local incarnation = ARGV[2]
local now_us = tonumber(ARGV[3])
local owner_is_dead = ARGV[4] == '1' -- the previous one
local archive_may_differ = ARGV[5] == '1' -- a single node may have changed it since the previous owner

local seen = redis.call('HMGET', own, 'epoch', 'released', 'cut', 'recent')
local epoch = tonumber(seen[1] or '0')
if epoch ~= epoch_seen then
  return false
end
local new = string.format('%.0f', math.max(epoch + 1, now_us))
redis.call('HDEL', own, 'cut', 'next', 'recent') -- first, so a full Redis accepts the rest
redis.call('HSET', own, 'epoch', new, 'owner', incarnation, 'released', '0', 'link', '0')
if redis.call('HLEN', meta) == 0 then
  local info = redis.pcall('INFO', 'replication') -- as in append.lua
  local history = type(info) == 'string' and string.match(info, 'master_replid:(%w+)') or ''
  redis.call('HSET', meta, 'size', '0', 'history', history)
end
if redis.call('XLEN', log) == 0 then
  redis.call('XDEL', log, redis.call('XADD', log, '*', 'p', '', 'b', ''))
end
local fresh = redis.call('HLEN', base) == 0
if fresh then
  redis.call('HSET', base, 'edges', '')
end
if owner_is_dead and redis.call('XLEN', log) > 0 then
  redis.call('HINCRBY', base, 'deaths', 1) -- reset once an owner survives the log
end
-- The previous owner may not have finished a restore, or Redis may have lost all of one, from its
-- first write on; see replog.Void.
local stored = redis.call('HMGET', base, 'restoring', 'voids')
local lost = stored[1] or string.match(redis.call('HGET', meta, 'unchecked') or '', '%S+')
if fresh then
  lost = '0-0' -- an earlier Redis may have had these rooms
end
if lost or archive_may_differ then
  local time = redis.call('TIME')
  local now = time[1] * 1000 + math.floor(time[2] / 1000)
  local after = now + 2 -- any timestamp that it issued
  lost = lost or string.format('%.0f-0', now - 1) -- the entries so far are replayed as they were applied
  redis.call('HSET', base, 'voids', (stored[2] or '') .. string.format('%s %.0f-0 ', lost, after))
  redis.call('HDEL', base, 'restoring')
  redis.call('HSET', meta, 'unchecked', '')
end
if archive_may_differ then
  redis.call('HDEL', base, 'compared') -- see archive/adopt.lua
end
local cut, recent = '', ''
if seen[2] == '1' then
  cut, recent = seen[3] or '', seen[4] or ''
end
return {new, cut, redis.call('HGETALL', base), recent}
