-- Appends room events to a partition's webhook queue, skipping duplicates. Returns the number of
-- oldest events dropped. Fenced.
local queue = KEYS[5]
local queued = KEYS[6] -- room → sequence of its last event
local max_events = tonumber(ARGV[6])
local max_bytes = tonumber(ARGV[7]) -- assuming events of this size
local min_sequence = ARGV[8] -- the lowest to remember
local first_event = 9 -- from here on, ARGV has each event's room, sequence and text

local bytes, entry = 0, 100 -- Redis's overhead per entry
for i = first_event, #ARGV, 3 do
  local room, sequence, text = ARGV[i], ARGV[i + 1], ARGV[i + 2]
  bytes = bytes + #text + entry
  if tonumber(sequence) > tonumber(redis.call('ZSCORE', queued, room) or '-1') then
    redis.call('XADD', queue, '*', 'e', text)
    redis.call('ZADD', queued, sequence, room)
  end
end
redis.call('ZREMRANGEBYSCORE', queued, '-inf', '(' .. min_sequence)
local most = math.floor(max_bytes / (bytes * 3 / (#ARGV - first_event + 1)))
return redis.call('XTRIM', queue, 'MAXLEN', math.min(max_events, most))
