-- Appends a batch to a partition's log unless the log is full. The last batch may exceed the limit;
-- otherwise small batches could starve a large one. Large messages beside the log do not count: the
-- edge checks their limit beforehand, so that other messages do not have to wait.
-- KEYS: log, meta, and the text of the batch's large message, if any.
-- ARGV: batch, 1 if the edge has reconnected since its last append to this log. Optionally: the
-- bytes to add to the log's size, its limit, 1 to append even if Redis is full, the number of parts
-- in the large message. Without these the limit is not checked; an edge reports short batches later.
-- Returns the ids of the new entry and the previous one, or nil if the log is full. The error PARTS
-- means that the large message is incomplete: an entry never exists without its text.
--
-- Every entry carries the previous entry's id, so that an owner notices when Redis has lost the
-- tail of the log. A ! after that id means that Redis may have lost entries in between, because its
-- history (the replication id) has changed. That happens on restart and when a replica is promoted.
-- Both ids are then also listed as unchecked, until an owner has dealt with the loss; see claim.lua.
--
-- This script is half of Redis's work for an edit. Formatting a number and decoding a list each
-- cost about as much as a command. So it lets Redis do the counting, and reads single fields.
local call, keys, args = redis.call, KEYS, ARGV
if args[3] then
  if keys[3] and call('LLEN', keys[3]) ~= tonumber(args[6]) then
    return redis.error_reply('PARTS of a large message are missing')
  end
  if args[5] == '1' then
    call('HDEL', keys[2], '') -- after this write a full Redis accepts the rest
  end
  if call('HINCRBY', keys[2], 'size', args[3]) - args[3] - args[4] >= 0 then
    call('HINCRBY', keys[2], 'size', '-' .. args[3])
    return false
  end
end
local before = call('HGET', keys[2], 'last') or ''
local id = call('XADD', keys[1], '*', 'p', before, 'b', args[1])
-- Asking for the replication id costs as much as the append itself. A restart or failover breaks
-- the edge's connection or, behind a proxy, shows as a pause after the last entry that Redis has.
local match = string.match
local last = match(before, '[^-]+') or 0
local pause = match(id, '[^-]+') - last
if pause <= 0 then -- ids never go back, but the clock may have
  local time = call('TIME')
  pause = last - time[1] * 1000 - time[2] / 1000
end
if pause > 100 or args[2] == '1' then
  local info = redis.pcall('INFO', 'replication') -- the Redis user may lack permission
  local history = type(info) == 'string' and match(info, 'master_replid:(%w+)') or ''
  local known = call('HGET', keys[2], 'history')
  if history ~= known then
    call('HSET', keys[2], 'history', history)
  end
  if known and history ~= known then
    call('XDEL', keys[1], id)
    id = call('XADD', keys[1], '*', 'p', before .. '!', 'b', args[1])
    local mark = (before == '' and '0-0' or before) .. ' ' .. id .. ' '
    call('HSET', keys[2], 'unchecked', (call('HGET', keys[2], 'unchecked') or '') .. mark)
    before = before .. '!'
  end
end
call('HSET', keys[2], 'last', id)
if keys[3] and call('PERSIST', keys[3]) == 1 then -- only on the first append
  call('HINCRBY', keys[2], 'large', args[6]) -- until the owner removes it with the entry
end
return id .. ' ' .. before
