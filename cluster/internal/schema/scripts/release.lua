-- Releases a partition. Fenced.
-- KEYS: own, meta, log, base.
-- ARGV: fence arguments, the position up to which all outputs are sent, successor, the recently
-- used rooms.
redis.call('HSET', KEYS[1], 'released', '1', 'cut', ARGV[6], 'next', ARGV[7], 'recent', ARGV[8])
return 1
