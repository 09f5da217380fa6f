-- Returns a cursor and a batch of a hash's field names.
-- KEYS: hash. ARGV: the previous cursor, or 0. The final cursor is 0.
local reply = redis.call('HSCAN', KEYS[1], ARGV[1], 'COUNT', 200)
local names = { reply[1] }
for i = 1, #reply[2], 2 do
  names[#names + 1] = reply[2][i]
end
return names
