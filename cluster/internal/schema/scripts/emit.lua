-- Adds an entry from an owner's node to an edge's stream.
-- KEYS: out, meta.
-- ARGV: the owner's node, the entry's number, 1 to add it even if earlier entries are missing, the
-- stream's limit in bytes, data, 1 if the sender has waited long enough, the limit while Redis is
-- full, how long a stream outlives its node in ms.
-- Returns 1 if the entry was added, now or earlier; 0 if the edge was declared dead; -1 if the
-- stream is full and the edge may soon catch up; or, if earlier entries are missing, -2 minus the
-- last number added.
--
-- Entries are added even when Redis is full, a few at a time, because a log cannot be trimmed until
-- all its outputs are sent.
--
-- A stream that its edge does not read is emptied. The next entry is flagged, because the edge
-- cannot know whose entries were dropped.
local m = redis.call('HMGET', KEYS[2], 'put', 'got', 'gone', 'o:' .. ARGV[1])
if m[3] then
  return 0
end
local number, last = tonumber(ARGV[2]), tonumber(m[4] or '0')
if last >= number then
  return 1
end
if last + 1 < number and ARGV[3] ~= '1' then
  return -2 - last
end
local before, got = tonumber(m[1] or '0'), tonumber(m[2] or '0')
local put = before + #ARGV[5]
local cut = ''
local function add()
  return redis.pcall('XADD', KEYS[1], '*', 'o', ARGV[1], 'n', ARGV[2], 'c', cut, 'b', ARGV[5])
end
local bound, id = tonumber(ARGV[4]), nil
if before == got or put - got <= bound then
  id = add()
  if type(id) == 'table' and string.find(id.err, 'OOM ', 1, true) then
    bound = math.min(bound, tonumber(ARGV[7]))
    redis.call('HDEL', KEYS[2], '') -- needs no memory; Redis then accepts further writes
    id = nil
  end
end
if not id and before > got and put - got > bound then
  if ARGV[6] ~= '1' then
    return -1
  end
  redis.call('XTRIM', KEYS[1], 'MAXLEN', 0)
  redis.call('HSET', KEYS[2], 'got', string.format('%.0f', before))
  cut = '1'
end
id = id or add()
if type(id) == 'table' then
  return id
end
redis.call('HSET', KEYS[2], 'put', string.format('%.0f', put), 'o:' .. ARGV[1], ARGV[2], 'id', id)
if not m[1] and not m[2] then -- the edge may be long gone; a live one renews this
  redis.call('PEXPIRE', KEYS[1], ARGV[8])
  redis.call('PEXPIRE', KEYS[2], ARGV[8])
end
return 1
