package rules

import (
	"slices"
	"sync"
	"sync/atomic"
)

// Rules holds the set that is in force, and counts its violations. It is safe for concurrent use. Package
// room has an alias for it, so its exported methods are public API.
type Rules struct {
	set    atomic.Pointer[Set]
	counts [len(Names)]atomic.Int64 // of violations, in the order of Names

	mu       sync.Mutex
	replaced chan struct{} // closed by the next Replace; nil while nobody waits for that
}

// Replace puts other's rules in force, for all that is written from now on.
func (r *Rules) Replace(other *Rules) {
	r.set.Store(Current(other))
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.replaced != nil {
		close(r.replaced)
		r.replaced = nil
	}
}

// Warnings returns a sentence for each part of the rules that has no effect, or that the preset overrules. r may be nil.
func (r *Rules) Warnings() []string {
	if s := Current(r); s != nil {
		return slices.Clone(s.Warnings)
	}
	return nil
}

// Current returns the set that is in force, or nil if there is none. r may be nil.
func Current(r *Rules) *Set {
	if r == nil {
		return nil
	}
	return r.set.Load()
}

// Replaced returns a channel that is closed when r is next replaced.
func Replaced(r *Rules) <-chan struct{} {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.replaced == nil {
		r.replaced = make(chan struct{})
	}
	return r.replaced
}
