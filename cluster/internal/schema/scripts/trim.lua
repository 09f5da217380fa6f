-- Trims the entries that the checkpoints cover from a partition's log. Fenced.
-- KEYS: own, meta, log, base, large messages of the trimmed entries...
-- ARGV: fence arguments, first id to keep, position, edges, bytes trimmed or -1 if unknown, voids,
-- n, n values in pairs (a large message's key, and the prefix of a batch that still needs it),
-- places whose try counts are obsolete...
redis.call('XTRIM', KEYS[3], 'MINID', '=', ARGV[6])
redis.call('HSET', KEYS[4], 'position', ARGV[7], 'edges', ARGV[8], 'voids', ARGV[10])
redis.call('HDEL', KEYS[4], 'restoring')
if ARGV[9] == '-1' or redis.call('XLEN', KEYS[3]) == 0 then
  local left = 0
  for _, entry in ipairs(redis.call('XRANGE', KEYS[3], '-', '+')) do
    left = left + #entry[2][4]
  end
  redis.call('HSET', KEYS[2], 'size', string.format('%.0f', left))
elseif ARGV[9] ~= '0' then -- Redis rejects -0
  redis.call('HINCRBY', KEYS[2], 'size', '-' .. ARGV[9])
end
-- A batch that was skipped after a gap may be in the log again, with the same large message.
local places, needed = 12 + tonumber(ARGV[11]), {}
if places > 12 then
  for _, entry in ipairs(redis.call('XRANGE', KEYS[3], '-', '+')) do
    for i = 12, places - 1, 2 do
      if string.sub(entry[2][4], 1, #ARGV[i + 1]) == ARGV[i + 1] then
        needed[ARGV[i]] = true
      end
    end
  end
end
for i = 5, #KEYS do
  local parts = redis.call('LLEN', KEYS[i])
  -- It may already be gone, and Redis rejects -0 as an integer.
  if parts > 0 and not needed[KEYS[i]] then
    redis.call('HINCRBY', KEYS[2], 'large', -parts)
    redis.call('UNLINK', KEYS[i])
  end
end
for i = places, #ARGV do
  redis.call('HDEL', KEYS[4], ARGV[i])
end
return 1
