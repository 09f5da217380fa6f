-- Takes a partition away from the old nodes, once.
local own, meta, live = KEYS[1], KEYS[2], KEYS[3]
local tries, log, base = KEYS[4], KEYS[5], KEYS[6]
local old_tries, old_log, old_base = KEYS[7], KEYS[8], KEYS[9] -- where those three are set aside

if redis.call('HEXISTS', own, 'migration') == 1 then
  return 0
end
if redis.call('HEXISTS', own, 'link') == 1 then -- it was never in the old layout
  return redis.call('HSET', own, 'migration', 'done')
end
local epoch = string.format('%.0f', math.max((tonumber(redis.call('HGET', own, 'epoch')) or 0) + 1, redis.call('TIME')[1] * 1e6))
redis.call('HSET', own, 'epoch', epoch, 'owner', '', 'released', '1') -- first, so that a full Redis refuses all of it
redis.call('HDEL', own, 'cut', 'next')
for key, aside in pairs({ [tries] = old_tries, [log] = old_log, [base] = old_base }) do
  if redis.call('EXISTS', key) == 1 then
    redis.call('RENAME', key, aside)
  end
end
redis.call('DEL', meta, live)
local info = redis.pcall('INFO', 'replication') -- as in claim.lua of package schema
redis.call('HSET', meta, 'size', '0', 'history', type(info) == 'string' and string.match(info, 'master_replid:(%w+)') or '')
-- An old node that was only paused does not read cfg again. With these two, which the current
-- layout does not use, it finds the log full and each of its claims fails, so it serves nothing.
redis.call('HSET', meta, 'put', '9007199254740991')
redis.call('SET', tries, 'migrated')
return redis.call('HSET', own, 'migration', 'frozen')
