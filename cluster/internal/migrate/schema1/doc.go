// Package schema1 reads what release 0.1 stored in Redis, which it called schema 1. The layout is frozen,
// so nothing here follows changes to the current one.
//
// Each of the 271 partitions has these keys, after the prefix:
//
//	{p7}:own       hash    epoch, owner, released
//	{p7}:log       stream  p (the id of the entry before), b (a batch; see [Reader.Log])
//	{p7}:meta      hash    of the log: put and cut (bytes), last (id)
//	{p7}:base      hash    where the log begins: position, edges
//	{p7}:tries     hash    <id>/<index> → how often that item of the log broke the engine
//	{p7}:live      set     the rooms whose checkpoints have sessions
//	{p7}:r:<room>  hash    the checkpoint: format (1), id, applied (a log id), timestamp, order (of
//	                       the sessions), slabs (their number), p0, p1, … (their versions)
//	{p7}:d:<room>  hash    <slab>@<version> → {"state":{…},"timestamps":{…}} for up to 256 keys
//	{p7}:s:<room>  hash    the sessions, by id
//
// Besides, cfg is a hash with the field schema, and n:{<node>}:lease is a string that counts a
// running node's renewals. There is no index of rooms.
//
// A room's document is its checkpoint ([Reader.Load]) with the later entries of the log applied to
// it ([Log.Replay]).
package schema1
