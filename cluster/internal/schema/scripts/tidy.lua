-- Trims the entries that a node has read from its stream, and renews the stream's TTL.
local out, meta = KEYS[1], KEYS[2]
local first_kept = ARGV[1] -- an id, or empty
local bytes_read = ARGV[2]
local ttl_ms = ARGV[3] -- how long the stream outlives its node

redis.call('PEXPIRE', out, ttl_ms)
redis.call('PEXPIRE', meta, ttl_ms)
if first_kept ~= '' then
  redis.call('XTRIM', out, 'MINID', '=', first_kept)
  if redis.call('XLEN', out) == 0 then
    redis.call('HSET', meta, 'got', redis.call('HGET', meta, 'put') or '0')
  else
    redis.call('HINCRBY', meta, 'got', bytes_read)
  end
end
return 1
