-- Appends room events to a partition's webhook queue, skipping duplicates. Returns the number of
-- oldest events dropped. Fenced.
-- KEYS: the fence's keys, queue, queued (room → sequence of its last event).
-- ARGV: the fence's arguments, event limit, byte limit (assuming events of this size), lowest
-- sequence to remember, then each event's room, sequence and text.
local bytes, entry = 0, 100 -- Redis's overhead per entry
for i = 9, #ARGV, 3 do
  bytes = bytes + #ARGV[i + 2] + entry
  local sequence = tonumber(ARGV[i + 1])
  if sequence > tonumber(redis.call('ZSCORE', KEYS[6], ARGV[i]) or '-1') then
    redis.call('XADD', KEYS[5], '*', 'e', ARGV[i + 2])
    redis.call('ZADD', KEYS[6], ARGV[i + 1], ARGV[i])
  end
end
redis.call('ZREMRANGEBYSCORE', KEYS[6], '-inf', '(' .. ARGV[8])
local most = math.floor(tonumber(ARGV[7]) / (bytes * 3 / (#ARGV - 8)))
return redis.call('XTRIM', KEYS[5], 'MAXLEN', math.min(tonumber(ARGV[6]), most))
