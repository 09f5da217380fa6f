-- Resumes the chain after Redis has lost writes. New log entries get ids after every entry that the
-- owner has seen. Fenced.
-- KEYS: own, meta, log, base. ARGV: fence arguments, the position up to which the owner has read.
-- Returns the base of the log as stored in Redis: position, edges, voids.
if redis.call('HLEN', KEYS[4]) == 0 then
  redis.call('HSET', KEYS[4], 'edges', '') -- as a claim does
end
if ARGV[6] ~= '0-0' then
  local lost = string.match(redis.call('HGET', KEYS[2], 'unchecked') or '', '%S+')
  redis.call('HSETNX', KEYS[4], 'restoring', lost or ARGV[6]) -- until the next trim; see claim.lua
end
local placed = redis.pcall('XADD', KEYS[3], ARGV[6], 'p', '', 'b', '')
if type(placed) == 'string' then
  redis.call('XDEL', KEYS[3], placed)
  redis.call('HSET', KEYS[2], 'last', placed)
end
return redis.call('HMGET', KEYS[4], 'position', 'edges', 'voids')
