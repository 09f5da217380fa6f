-- Adds an entry from an owner's node to an edge's stream.
-- Returns 1 if the entry was added, now or earlier; 0 if the edge was declared dead; -1 if the
-- stream is full and the edge may soon catch up; or, if earlier entries are missing, -2 minus the
-- last number added.
--
-- Entries are added even when Redis is full, a few at a time, because a log cannot be trimmed until
-- all its outputs are sent.
--
-- A stream that its edge does not read is emptied. The next entry is flagged, because the edge
-- cannot know whose entries were dropped.
local out, meta = KEYS[1], KEYS[2]
local sender = ARGV[1] -- the owner's node
local entry_number = ARGV[2]
local may_skip = ARGV[3] == '1' -- add it even if earlier entries are missing
local max_bytes = tonumber(ARGV[4]) -- the stream's limit
local data = ARGV[5]
local has_waited = ARGV[6] == '1' -- the sender has waited long enough
local max_bytes_if_full = tonumber(ARGV[7]) -- the limit while Redis is full
local ttl_ms = ARGV[8] -- how long a stream outlives its node

local m = redis.call('HMGET', meta, 'put', 'got', 'gone', 'o:' .. sender)
if m[3] then
  return 0
end
local number, last = tonumber(entry_number), tonumber(m[4] or '0')
if last >= number then
  return 1
end
if last + 1 < number and not may_skip then
  return -2 - last
end
local before, got = tonumber(m[1] or '0'), tonumber(m[2] or '0')
local put = before + #data
local cut = ''
local function add()
  return redis.pcall('XADD', out, '*', 'o', sender, 'n', entry_number, 'c', cut, 'b', data)
end
local bound, id = max_bytes, nil
if before == got or put - got <= bound then
  id = add()
  if type(id) == 'table' and string.find(id.err, 'OOM ', 1, true) then
    bound = math.min(bound, max_bytes_if_full)
    redis.call('HDEL', meta, '') -- needs no memory; Redis then accepts further writes
    id = nil
  end
end
if not id and before > got and put - got > bound then
  if not has_waited then
    return -1
  end
  redis.call('XTRIM', out, 'MAXLEN', 0)
  redis.call('HSET', meta, 'got', string.format('%.0f', before))
  cut = '1'
end
id = id or add()
if type(id) == 'table' then
  return id
end
redis.call('HSET', meta, 'put', string.format('%.0f', put), 'o:' .. sender, entry_number, 'id', id)
if not m[1] and not m[2] then -- the edge may be long gone; a live one renews this
  redis.call('PEXPIRE', out, ttl_ms)
  redis.call('PEXPIRE', meta, ttl_ms)
end
return 1
