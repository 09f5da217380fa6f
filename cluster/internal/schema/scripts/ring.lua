-- Replaces a stream's contents with one new entry, to wake a blocking read or create the stream.
local stream = KEYS[1]
local ttl_ms = ARGV[1]

redis.call('XTRIM', stream, 'MAXLEN', 0) -- first, so a full Redis accepts the rest
redis.call('XADD', stream, '*', 'r', '')
redis.call('PEXPIRE', stream, ttl_ms)
return 1
