-- Begins or resumes an owner's archiving of a partition. Fenced.
-- KEYS: own, meta, log, base, due, rooms.
-- ARGV: fence arguments, a value for born if there is none, the previous owner's epoch, the position
-- of the last loss, the archive's id.
-- Returns born, and the rooms with changes that are due, each with the time of its oldest.
--
-- Every room is compared with the archive if the previous owner did not archive, or if Redis may have
-- lost data since the last comparison. Such a room has the score 0, as in rooms.
redis.call('HSETNX', KEYS[4], 'born', ARGV[6])
local had = redis.call('HMGET', KEYS[4], 'born', 'archiver', 'compared')
local compared = ARGV[8] .. ' ' .. ARGV[9]
if (had[2] ~= ARGV[7] and had[2] ~= ARGV[1]) or had[3] ~= compared then
  redis.call('ZUNIONSTORE', KEYS[5], 2, KEYS[5], KEYS[6], 'AGGREGATE', 'MAX')
end
redis.call('HSET', KEYS[4], 'archiver', ARGV[1], 'compared', compared)
return {had[1], redis.call('ZRANGEBYSCORE', KEYS[5], '(0', '+inf', 'WITHSCORES')}
