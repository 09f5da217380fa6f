-- Makes a node the owner of a partition, if the epoch is still the one that the node saw.
-- KEYS: own, meta, log, base.
-- ARGV: the epoch seen, incarnation, time in µs, 1 if the previous owner is dead, 1 if a single node
-- may have changed the archive since the previous owner.
-- Returns the new epoch, the position up to which the previous owner sent all outputs (if it
-- released), the fields and values of base, and the rooms in use just before the release. Returns
-- nil if the epoch has changed.
--
-- After a claim all four keys exist. In a Redis Cluster, a script can run during a slot migration
-- only if all its keys exist.
local seen = redis.call('HMGET', KEYS[1], 'epoch', 'released', 'cut', 'recent')
local epoch = tonumber(seen[1] or '0')
if epoch ~= tonumber(ARGV[1]) then
  return false
end
local new = string.format('%.0f', math.max(epoch + 1, tonumber(ARGV[3])))
redis.call('HDEL', KEYS[1], 'cut', 'next', 'recent') -- first, so a full Redis accepts the rest
redis.call('HSET', KEYS[1], 'epoch', new, 'owner', ARGV[2], 'released', '0', 'link', '0')
if redis.call('HLEN', KEYS[2]) == 0 then
  local info = redis.pcall('INFO', 'replication') -- as in append.lua
  local history = type(info) == 'string' and string.match(info, 'master_replid:(%w+)') or ''
  redis.call('HSET', KEYS[2], 'size', '0', 'history', history)
end
if redis.call('XLEN', KEYS[3]) == 0 then
  redis.call('XDEL', KEYS[3], redis.call('XADD', KEYS[3], '*', 'p', '', 'b', ''))
end
local fresh = redis.call('HLEN', KEYS[4]) == 0
if fresh then
  redis.call('HSET', KEYS[4], 'edges', '')
end
if ARGV[4] == '1' and redis.call('XLEN', KEYS[3]) > 0 then
  redis.call('HINCRBY', KEYS[4], 'deaths', 1) -- reset once an owner survives the log
end
-- The previous owner may not have finished a restore, or Redis may have lost all of one, from its
-- first write on; see replog.Void.
local base = redis.call('HMGET', KEYS[4], 'restoring', 'voids')
local lost = base[1] or string.match(redis.call('HGET', KEYS[2], 'unchecked') or '', '%S+')
if fresh then
  lost = '0-0' -- an earlier Redis may have had these rooms
end
if lost or ARGV[5] == '1' then
  local time = redis.call('TIME')
  local now = time[1] * 1000 + math.floor(time[2] / 1000)
  local after = now + 2 -- any timestamp that it issued
  lost = lost or string.format('%.0f-0', now - 1) -- the entries so far are replayed as they were applied
  redis.call('HSET', KEYS[4], 'voids', (base[2] or '') .. string.format('%s %.0f-0 ', lost, after))
  redis.call('HDEL', KEYS[4], 'restoring')
  redis.call('HSET', KEYS[2], 'unchecked', '')
end
if ARGV[5] == '1' then
  redis.call('HDEL', KEYS[4], 'compared') -- see archive/adopt.lua
end
local cut, recent = '', ''
if seen[2] == '1' then
  cut, recent = seen[3] or '', seen[4] or ''
end
return {new, cut, redis.call('HGETALL', KEYS[4]), recent}
