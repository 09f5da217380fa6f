-- Records the event up to which an endpoint is done, and removes the events that no endpoint needs.
-- KEYS: queue, done (endpoint → event id). ARGV: endpoint, id.
redis.call('HDEL', KEYS[2], '') -- first, so that a full Redis accepts the rest
redis.call('HSET', KEYS[2], ARGV[1], ARGV[2])
local ms, seq
for _, id in ipairs(redis.call('HVALS', KEYS[2])) do
  local m, s = string.match(id, '^(%d+)-(%d+)$')
  m, s = tonumber(m), tonumber(s)
  if not ms or m < ms or (m == ms and s < seq) then
    ms, seq = m, s
  end
end
return redis.call('XTRIM', KEYS[1], 'MINID', string.format('%.0f-%.0f', ms, seq + 1))
