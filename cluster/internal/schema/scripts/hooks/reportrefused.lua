-- Appends events for refused clients, at most one per room per second. These events are not in any
-- log, because the sessions never joined. Each takes the sequence right after the room's last
-- event, so that the next event from the log has a higher one.
-- Returns the number of rooms to check again and the number of oldest events dropped.
local queue = KEYS[1]
local queued = KEYS[2] -- room → sequence of its last event
local refused = KEYS[3] -- room → sequence of its last event about refused clients
local refusals = KEYS[4] -- see refuse.lua
local max_events = ARGV[1]

local pending = redis.call('HGETALL', refusals)
if #pending == 0 then
  return { 0, 0 }
end
local time = redis.call('TIME')
local now = tonumber(time[1]) * 100000 + math.floor(tonumber(time[2]) / 10)
local day, second = 24 * 3600 * 100000, 100000
for _, key in ipairs({ queued, refused }) do
  redis.call('ZREMRANGEBYSCORE', key, '-inf', string.format('(%.0f', now - day))
end
local left = 0
for i = 1, #pending, 2 do
  local room = pending[i]
  local count, last, text = string.match(pending[i + 1], '^(%d+) (%d+) (.*)$')
  if now - tonumber(last) < second then
    left = left + 1
  elseif count == '0' then
    redis.call('HDEL', refusals, room)
  else
    local last_queued, last_refused = redis.call('ZSCORE', queued, room), redis.call('ZSCORE', refused, room)
    local sequence = now - 2 * second
    if last_queued or last_refused then
      sequence = math.max(tonumber(last_queued or '0'), tonumber(last_refused or '0')) + 1
    end
    for name, value in pairs({ sequence = sequence, at = now, count = count }) do
      -- This cannot match inside a JSON string, where quotes are escaped.
      text = string.gsub(text, '"' .. name .. '":0', string.format('"%s":%.0f', name, value), 1)
    end
    redis.call('ZADD', refused, string.format('%.0f', sequence), room)
    redis.call('XADD', queue, '*', 'e', text)
    redis.call('HSET', refusals, room, string.format('0 %.0f ', now))
    left = left + 1
  end
end
return { left, redis.call('XTRIM', queue, 'MAXLEN', max_events) }
