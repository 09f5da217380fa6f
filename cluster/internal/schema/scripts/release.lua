-- Releases a partition. Fenced.
local own = KEYS[1] -- of the fence's keys
local sent_upto = ARGV[6] -- the position up to which all outputs are sent
local successor = ARGV[7]
local recent_rooms = ARGV[8] -- those that were recently used

redis.call('HSET', own, 'released', '1', 'cut', sent_upto, 'next', successor, 'recent', recent_rooms)
return 1
