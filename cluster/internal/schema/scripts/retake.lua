-- Resumes the chain after Redis has lost writes. New log entries get ids after every entry that the
-- owner has seen. Fenced.
-- Returns the base of the log as stored in Redis: position, edges, voids.
local meta, log, base = KEYS[2], KEYS[3], KEYS[4] -- of the fence's keys
local read_upto = ARGV[6] -- the position up to which the owner has read

if redis.call('HLEN', base) == 0 then
  redis.call('HSET', base, 'edges', '') -- as a claim does
end
if read_upto ~= '0-0' then
  local lost = string.match(redis.call('HGET', meta, 'unchecked') or '', '%S+')
  redis.call('HSETNX', base, 'restoring', lost or read_upto) -- until the next trim; see claim.lua
end
local placed = redis.pcall('XADD', log, read_upto, 'p', '', 'b', '')
if type(placed) == 'string' then
  redis.call('XDEL', log, placed)
  redis.call('HSET', meta, 'last', placed)
end
return redis.call('HMGET', base, 'position', 'edges', 'voids')
