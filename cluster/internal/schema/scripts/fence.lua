-- Prepended to every script that writes on behalf of a partition's owner. Each such write is a link
-- in a chain. Redis must have the last link that the owner knows was stored (or a later one), and
-- the last log entry that the owner has read.
-- It takes four keys and five arguments, so a script's own begin at KEYS[5] and ARGV[6].
do
  local own = KEYS[1] -- the hash that records the owner
  local meta, log, base = KEYS[2], KEYS[3], KEYS[4]
  local epoch, owner = ARGV[1], ARGV[2]
  local needed_link = ARGV[3] -- that Redis must have; empty resumes the chain, whatever Redis has lost
  local new_link = ARGV[4] -- empty only checks
  local last_read = ARGV[5] -- the entry that the owner has read

  local record = redis.call('HMGET', own, 'epoch', 'owner', 'released', 'link')
  local held, mine = tonumber(record[1]) or -1, tonumber(epoch)
  if held > mine or (held == mine and (record[2] ~= owner or record[3] == '1')) then
    return redis.error_reply('FENCED the partition has another owner')
  end
  local link = held == mine and tonumber(record[4]) or 0
  if needed_link ~= '' then
    -- The entry must be the last one, elsewhere in the log, or trimmed.
    local has = last_read == '' or redis.call('HGET', meta, 'last') == last_read
      or redis.call('HGET', base, 'position') == last_read
      or #redis.call('XRANGE', log, last_read, last_read) == 1
    if held < mine or link < tonumber(needed_link) or not has then
      return redis.error_reply('FORGOT Redis does not have what the owner wrote or read before')
    end
  end
  if new_link ~= '' then
    if link > tonumber(new_link) then
      return redis.error_reply('LATE the owner has written something later')
    end
    -- A full Redis refuses a script's first write if it needs memory. This write needs none,
    -- and the writes that follow are the ones that free up space.
    redis.call('HDEL', own, '')
    if held < mine then
      redis.call('HSET', own, 'epoch', epoch, 'owner', owner, 'released', '0')
      redis.call('HDEL', own, 'cut', 'next', 'recent')
    end
    redis.call('HSET', own, 'link', new_link)
  end
end
