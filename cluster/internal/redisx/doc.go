// Package redisx provides the Redis clients that a cluster needs. They extend deadlines while data
// is moving, never run a command twice, follow failovers, and never believe a replica. See
// [NewClient].
package redisx
