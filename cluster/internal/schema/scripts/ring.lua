-- Replaces a stream's contents with one new entry, to wake a blocking read or create the stream.
-- KEYS: the stream. ARGV: its TTL in ms.
redis.call('XTRIM', KEYS[1], 'MAXLEN', 0) -- first, so a full Redis accepts the rest
redis.call('XADD', KEYS[1], '*', 'r', '')
redis.call('PEXPIRE', KEYS[1], ARGV[1])
return 1
