-- Records the event up to which an endpoint is done, and removes the events that no endpoint needs.
local queue = KEYS[1]
local done = KEYS[2] -- endpoint → event id
local endpoint, event_id = ARGV[1], ARGV[2]

redis.call('HDEL', done, '') -- first, so that a full Redis accepts the rest
redis.call('HSET', done, endpoint, event_id)
local ms, seq
for _, id in ipairs(redis.call('HVALS', done)) do
  local m, s = string.match(id, '^(%d+)-(%d+)$')
  m, s = tonumber(m), tonumber(s)
  if not ms or m < ms or (m == ms and s < seq) then
    ms, seq = m, s
  end
end
return redis.call('XTRIM', queue, 'MINID', string.format('%.0f-%.0f', ms, seq + 1))
