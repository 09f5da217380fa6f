-- Runs every command that a node uses on an unused key, to detect missing permissions at startup.
-- Returns the first error.
local key = KEYS[1] -- it exists neither before nor after the call

for _, command in ipairs({
  { 'DEL', key }, { 'UNLINK', key }, { 'EXISTS', key }, { 'TIME' }, { 'PEXPIRE', key, '1000' }, { 'PERSIST', key },
  { 'SET', key, 'v' }, { 'GET', key }, { 'RPUSH', key, 'v' }, { 'LINDEX', key, '0' }, { 'LLEN', key },
  { 'ZSCORE', key, 'm' }, { 'ZADD', key, '1', 'm' }, { 'ZRANGEBYSCORE', key, '-inf', '1', 'WITHSCORES' },
  { 'ZREM', key, 'm' }, { 'ZREMRANGEBYSCORE', key, '-inf', '1' }, { 'ZCOUNT', key, '-inf', '1' },
  { 'ZREMRANGEBYRANK', key, '0', '1' }, { 'ZCARD', key }, { 'ZRANGE', key, '0', '1' }, { 'ZRANGEBYLEX', key, '-', '+' },
  { 'HGETALL', key }, { 'HVALS', key }, { 'HSCAN', key, '0' }, { 'HLEN', key }, { 'HGET', key, 'f' }, { 'HMGET', key, 'f' },
  { 'HSET', key, 'f', 'v' }, { 'HSETNX', key, 'f', 'v' }, { 'HINCRBY', key, 'f', '1' }, { 'HDEL', key, 'f' },
  { 'HEXISTS', key, 'f' }, { 'SETNX', key, 'v' }, { 'SRANDMEMBER', key },
  { 'SMEMBERS', key }, { 'SADD', key, 'm' }, { 'SREM', key, 'm' },
  { 'XLEN', key }, { 'XRANGE', key, '-', '+' }, { 'XREVRANGE', key, '+', '-' }, { 'XREAD', 'STREAMS', key, '0' },
  { 'XADD', key, '*', 'f', 'v' }, { 'XTRIM', key, 'MAXLEN', '0' }, { 'XDEL', key, '1-1' },
}) do
  local answer = redis.pcall(unpack(command))
  if type(answer) == 'table' and answer.err then
    -- Before 7.2 Redis does not say which command it was.
    answer.err = string.gsub(answer.err, 'this command or subcommand', "the '" .. string.lower(command[1]) .. "' command")
    return answer
  end
  redis.call('DEL', key)
end
return 1
