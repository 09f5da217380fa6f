package edge

import (
	"context"
	"testing"
	"time"

	"github.com/weftsync/weft/cluster/internal/format"
	"github.com/weftsync/weft/cluster/internal/nodeenv/envtest"
	"github.com/weftsync/weft/cluster/internal/replog"
	"github.com/weftsync/weft/internal/memory/budget"
	"github.com/weftsync/weft/room"
)

// offline returns an edge that is neither connected nor started. Its incarnation ends with the test
// or on cancel.
func offline(t *testing.T, change func(*Config)) (e *Edge, cancel context.CancelFunc) {
	t.Helper()
	return offlineWithin(t, nil, change)
}

func offlineWithin(t *testing.T, b *budget.Budget, change func(*Config)) (e *Edge, cancel context.CancelFunc) {
	t.Helper()
	l, cancel := envtest.Offline(t)
	l.Memory = b
	c := Config{
		Limits: room.Limits{}.WithDefaults(), AuthorizeTimeout: time.Second, DrainRate: 1000,
		MaxSessionBytes: 1 << 20, MaxBufferBytes: 64 << 20, MaxLogBytes: 32 << 20,
		Written: func() int { return format.Newest }, Owners: noOwners{}, Counts: new(Counts),
	}
	if change != nil {
		change(&c)
	}
	return New(l, c), cancel
}

// noOwners is an Owners in which no partition is owned.
type noOwners struct{}

func (noOwners) Scarce(int) bool { return false }
func (noOwners) Alone() bool     { return false }
func (noOwners) Owns(int) bool   { return false }

func (noOwners) Appended(int, string, string, []byte) {}

var writer = room.Grant{Permission: room.ReadWrite}

// confirmAll appends and confirms all pending items of a room's partition.
func (e *Edge) confirmAll(roomID string) {
	p := &e.partitions[replog.PartitionOf(roomID)]
	p.mu.Lock()
	defer p.mu.Unlock()
	for b := p.sender.Take(1<<20, true); b != nil; b = p.sender.Take(1<<20, true) {
		p.sender.Appended(b)
	}
	e.confirmedLocked(p, &replog.Bundle{Confirmed: p.sender.Number})
}
