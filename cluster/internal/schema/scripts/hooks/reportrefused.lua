-- Appends events for refused clients, at most one per room per second. These events are not in any
-- log, because the sessions never joined. Each takes the sequence right after the room's last
-- event, so that the next event from the log has a higher one.
-- Returns the number of rooms to check again and the number of oldest events dropped.
-- KEYS: queue, queued, refused (room → sequence of the last such event), refusals.
-- ARGV: event limit.
local refusals = redis.call('HGETALL', KEYS[4])
if #refusals == 0 then
  return { 0, 0 }
end
local time = redis.call('TIME')
local now = tonumber(time[1]) * 100000 + math.floor(tonumber(time[2]) / 10)
local day, second = 24 * 3600 * 100000, 100000
for _, key in ipairs({ KEYS[2], KEYS[3] }) do
  redis.call('ZREMRANGEBYSCORE', key, '-inf', string.format('(%.0f', now - day))
end
local left = 0
for i = 1, #refusals, 2 do
  local room = refusals[i]
  local count, last, text = string.match(refusals[i + 1], '^(%d+) (%d+) (.*)$')
  if now - tonumber(last) < second then
    left = left + 1
  elseif count == '0' then
    redis.call('HDEL', KEYS[4], room)
  else
    local queued, refused = redis.call('ZSCORE', KEYS[2], room), redis.call('ZSCORE', KEYS[3], room)
    local sequence = now - 2 * second
    if queued or refused then
      sequence = math.max(tonumber(queued or '0'), tonumber(refused or '0')) + 1
    end
    for name, value in pairs({ sequence = sequence, at = now, count = count }) do
      -- This cannot match inside a JSON string, where quotes are escaped.
      text = string.gsub(text, '"' .. name .. '":0', string.format('"%s":%.0f', name, value), 1)
    end
    redis.call('ZADD', KEYS[3], string.format('%.0f', sequence), room)
    redis.call('XADD', KEYS[1], '*', 'e', text)
    redis.call('HSET', KEYS[4], room, string.format('0 %.0f ', now))
    left = left + 1
  end
end
return { left, redis.call('XTRIM', KEYS[1], 'MAXLEN', ARGV[1]) }
