-- Replaces a receipt if it has the expected text, and returns the text that it had ('' for none).
-- Two hashes are used in rotation. The newer one has the field '', which counts the bytes written to it.
local newer, older = KEYS[1], KEYS[2] -- in either order
local name, expected, text = ARGV[1], ARGV[2], ARGV[3]
local rotation_bytes = tonumber(ARGV[4])
local ttl_ms = ARGV[5] -- of a hash

if redis.call('HEXISTS', older, '') == 1 then newer, older = older, newer end
local found = redis.call('HGET', newer, name) or redis.call('HGET', older, name) or ''
if found ~= expected then return found end
redis.call('HDEL', older, name) -- first, so a full Redis accepts the rest
redis.call('HSET', newer, name, text)
redis.call('PEXPIRE', newer, ttl_ms)
if redis.call('HINCRBY', newer, '', #name + #text) > rotation_bytes then
  redis.call('HDEL', newer, '')
  redis.call('UNLINK', older)
  redis.call('HSET', older, '', 0)
  redis.call('PEXPIRE', older, ttl_ms)
end
return found
