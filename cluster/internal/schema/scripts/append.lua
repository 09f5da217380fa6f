-- Appends a batch to a partition's log unless the log is full. The last batch may exceed the limit;
-- otherwise small batches could starve a large one. Large messages beside the log do not count: the
-- edge checks their limit beforehand, so that other messages do not have to wait.
-- KEYS: log, meta, and the text of the batch's large message, if any.
-- ARGV: batch, the log's limit in bytes, 1 to append even if Redis is full, the number of parts in
-- the large message.
-- Returns the ids of the new entry and the previous one, or nil if the log is full. The error PARTS
-- means that the large message is incomplete: an entry never exists without its text.
--
-- Every entry carries the previous entry's id, so that an owner notices when Redis has lost the
-- tail of the log. A ! after that id means that Redis may have lost entries in between, because its
-- history (the replication id) has changed. That happens on restart and when a replica is promoted.
local m = redis.call('HMGET', KEYS[2], 'put', 'cut', 'last', 'history')
local put = tonumber(m[1] or '0')
if put - tonumber(m[2] or '0') >= tonumber(ARGV[2]) then
  return false
end
if KEYS[3] and redis.call('LLEN', KEYS[3]) ~= tonumber(ARGV[4]) then
  return redis.error_reply('PARTS of a large message are missing')
end
if ARGV[3] == '1' then
  redis.call('HDEL', KEYS[2], '') -- after this write a full Redis accepts the rest
end
-- Asking for the replication id costs as much as the append itself. A restart or failover is
-- unlikely to finish within 100 ms of the last entry that Redis has.
local before, history = m[3] or '', m[4] or ''
local time = redis.call('TIME')
if math.abs(time[1] * 1000 + time[2] / 1000 - tonumber(string.match(before, '%d+') or '0')) > 100 then
  local info = redis.pcall('INFO', 'replication') -- the Redis user may lack permission
  history = type(info) == 'string' and string.match(info, 'master_replid:(%w+)') or ''
  if m[4] and history ~= m[4] then
    before = before .. '!'
  end
end
local id = redis.call('XADD', KEYS[1], '*', 'p', before, 'b', ARGV[1])
redis.call('HSET', KEYS[2], 'put', string.format('%.0f', put + #ARGV[1]), 'last', id)
if history ~= m[4] then
  redis.call('HSET', KEYS[2], 'history', history)
end
if KEYS[3] and redis.call('PERSIST', KEYS[3]) == 1 then -- only on the first append
  redis.call('HINCRBY', KEYS[2], 'large', ARGV[4]) -- until the owner removes it with the entry
end
return id .. ' ' .. before
