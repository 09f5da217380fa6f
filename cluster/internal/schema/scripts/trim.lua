-- Trims the entries that the checkpoints cover from a partition's log. Fenced.
local meta, log, base = KEYS[2], KEYS[3], KEYS[4] -- of the fence's keys
local first_kept = ARGV[6] -- an id
local position, edges = ARGV[7], ARGV[8]
local bytes = ARGV[9] -- that are trimmed, or -1 if unknown
local voids = ARGV[10]
local first_large = 5 -- from here on, KEYS has the large messages of the trimmed entries
local first_pair = 12 -- from here on, ARGV has pairs: a large message's key, and the prefix of a batch that still needs it
local first_place = first_pair + tonumber(ARGV[11]) -- from here on, ARGV has the places whose try counts are obsolete

redis.call('XTRIM', log, 'MINID', '=', first_kept)
redis.call('HSET', base, 'position', position, 'edges', edges, 'voids', voids)
redis.call('HDEL', base, 'restoring')
if bytes == '-1' or redis.call('XLEN', log) == 0 then
  local left = 0
  for _, entry in ipairs(redis.call('XRANGE', log, '-', '+')) do
    left = left + #entry[2][4]
  end
  redis.call('HSET', meta, 'size', string.format('%.0f', left))
elseif bytes ~= '0' then -- Redis rejects -0
  redis.call('HINCRBY', meta, 'size', '-' .. bytes)
end
-- A batch that was skipped after a gap may be in the log again, with the same large message.
local needed = {}
if first_place > first_pair then
  for _, entry in ipairs(redis.call('XRANGE', log, '-', '+')) do
    for i = first_pair, first_place - 1, 2 do
      if string.sub(entry[2][4], 1, #ARGV[i + 1]) == ARGV[i + 1] then
        needed[ARGV[i]] = true
      end
    end
  end
end
for i = first_large, #KEYS do
  local parts = redis.call('LLEN', KEYS[i])
  -- It may already be gone, and Redis rejects -0 as an integer.
  if parts > 0 and not needed[KEYS[i]] then
    redis.call('HINCRBY', meta, 'large', -parts)
    redis.call('UNLINK', KEYS[i])
  end
end
for i = first_place, #ARGV do
  redis.call('HDEL', base, ARGV[i])
end
return 1
