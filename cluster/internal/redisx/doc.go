// Package redisx provides the Redis clients that a cluster needs. They extend deadlines while data
// is moving, never run a command twice, and follow failovers. See [NewClient].
package redisx
