package redisx

import "github.com/redis/go-redis/v9"

// Allowance limits the entries that a read requests across all its streams. It keeps replies near
// allowedBytes whatever the entry size, so that small entries do not wait long behind large ones.
// It adapts to past replies and shrinks after a failed read.
//
// The zero value allows the maximum.
type Allowance struct {
	less int // distance below MaxAllowed
}

const (
	MaxAllowed   = 256
	allowedBytes = 1 << 20
)

// Entries returns how many entries may be read, at least one.
func (a *Allowance) Entries() int { return MaxAllowed - a.less }

// Each returns how many entries to request per stream.
func (a *Allowance) Each(streams int) int { return max(1, a.Entries()/max(1, streams)) }

func (a *Allowance) set(entries int) { a.less = MaxAllowed - max(1, min(entries, MaxAllowed)) }

// Took adapts the allowance to a reply.
func (a *Allowance) Took(found []redis.XStream) {
	entries, size := 0, 0
	for _, stream := range found {
		entries += len(stream.Messages)
		for _, m := range stream.Messages {
			size += sizeOf(m)
		}
	}
	switch {
	case size > allowedBytes:
		a.set(entries * allowedBytes / size)
	case size <= allowedBytes/2:
		a.set(2 * a.Entries())
	}
}

// Failed records that a read did not complete.
func (a *Allowance) Failed() { a.set(a.Entries() / 2) }

// sizeOf returns the size of an entry's data in bytes.
func sizeOf(m redis.XMessage) int {
	data, _ := m.Values["b"].(string)
	return len(data)
}
