-- Records an item's failed tries, the number of owner deaths, or the entry on which an owner may be
-- about to die. Fenced.
local base = KEYS[4] -- of the fence's keys
local field = ARGV[6] -- an item's place, "deaths" or "suspect"
local value = ARGV[7] -- a count or an entry's id; 0 clears the record

if value == '0' then
  redis.call('HDEL', base, field)
else
  redis.call('HSET', base, field, value)
end
return 1
