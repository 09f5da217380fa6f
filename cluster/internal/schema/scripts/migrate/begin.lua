-- Marks the start of the migration, unless it is already over.
-- KEYS: cfg. ARGV: the mark.
-- Returns 1, or 0 if it is over.
if redis.call('HEXISTS', KEYS[1], 'version') == 1 then
  return 0
end
redis.call('HSET', KEYS[1], 'schema', ARGV[1])
return 1
