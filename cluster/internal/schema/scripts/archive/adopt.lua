-- Begins or resumes an owner's archiving of a partition. Fenced.
-- Returns born, and the rooms with changes that are due, each with the time of its oldest.
--
-- Every room is compared with the archive if the previous owner did not archive, or if Redis may have
-- lost data since the last comparison. Such a room has the score 0, as in rooms.
local base = KEYS[4] -- of the fence's keys
local due, rooms = KEYS[5], KEYS[6]
local born = ARGV[6] -- used if there is none yet
local previous_epoch = ARGV[7]
local last_loss = ARGV[8] -- a position
local archive_id = ARGV[9]
local epoch = ARGV[1] -- of the fence's arguments

redis.call('HSETNX', base, 'born', born)
local had = redis.call('HMGET', base, 'born', 'archiver', 'compared')
local compared = last_loss .. ' ' .. archive_id
if (had[2] ~= previous_epoch and had[2] ~= epoch) or had[3] ~= compared then
  redis.call('ZUNIONSTORE', due, 2, due, rooms, 'AGGREGATE', 'MAX')
end
redis.call('HSET', base, 'archiver', epoch, 'compared', compared)
return {had[1], redis.call('ZRANGEBYSCORE', due, '(0', '+inf', 'WITHSCORES')}
