-- Records an item's failed tries, the number of owner deaths, or the entry on which an owner may be
-- about to die. A count of 0 clears the record. Fenced.
-- KEYS: own, meta, log, base.
-- ARGV: fence arguments, the field (an item's place, "deaths" or "suspect"), the count or entry id.
if ARGV[7] == '0' then
  redis.call('HDEL', KEYS[4], ARGV[6])
else
  redis.call('HSET', KEYS[4], ARGV[6], ARGV[7])
end
return 1
