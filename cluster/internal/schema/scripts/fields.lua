-- Returns a cursor and a batch of a hash's field names. The final cursor is 0.
local hash = KEYS[1]
local cursor = ARGV[1] -- the previous one, or 0

local reply = redis.call('HSCAN', hash, cursor, 'COUNT', 200)
local names = { reply[1] }
for i = 1, #reply[2], 2 do
  names[#names + 1] = reply[2][i]
end
return names
