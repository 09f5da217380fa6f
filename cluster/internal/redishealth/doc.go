// Package redishealth checks whether a Redis is usable as configured, turns its errors into messages
// that say what to do, and tracks how much memory it has left ([Headroom]).
//
// A full Redis refuses writes that need memory.
// Logs are what fills it, and they shrink through checkpoints and trims, so a cluster that
// could not write leases and checkpoints would never recover. Two rules prevent that:
//
//   - Appends stop while a reserve is still left, and whenever Redis refuses one. Sockets then
//     wait, as they do for a full log, and owners checkpoint and trim at once.
//   - Every other write can use a script whose first write needs no memory. Redis then accepts the
//     rest of the script; see [redisx.Anyway].
package redishealth
