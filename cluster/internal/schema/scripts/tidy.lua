-- Trims the entries that a node has read from its stream, and renews the stream's TTL.
-- KEYS: out, meta.
-- ARGV: first id to keep (or empty), bytes read, how long the stream outlives its node in ms.
redis.call('PEXPIRE', KEYS[1], ARGV[3])
redis.call('PEXPIRE', KEYS[2], ARGV[3])
if ARGV[1] ~= '' then
  redis.call('XTRIM', KEYS[1], 'MINID', '=', ARGV[1])
  if redis.call('XLEN', KEYS[1]) == 0 then
    redis.call('HSET', KEYS[2], 'got', redis.call('HGET', KEYS[2], 'put') or '0')
  else
    redis.call('HINCRBY', KEYS[2], 'got', ARGV[2])
  end
end
return 1
