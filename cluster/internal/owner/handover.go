package owner

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/weftsync/weft/cluster/internal/checkpoint"
	"github.com/weftsync/weft/cluster/internal/nodeenv"
	"github.com/weftsync/weft/cluster/internal/redisx"
	"github.com/weftsync/weft/cluster/internal/replog"
	"github.com/weftsync/weft/cluster/internal/schema"
	"github.com/weftsync/weft/internal/flow"
	"github.com/weftsync/weft/room"
	"github.com/weftsync/weft/room/journal"
)

// offer is a partition that its owner has released to this node.
type offer struct {
	epoch uint64
	from  string
}

// Offer records that a partition's owner has released it to this node.
func (o *Ownership) Offer(n int, epoch uint64, from string) {
	o.mu.Lock()
	o.offered[n] = offer{epoch, from}
	o.mu.Unlock()
	flow.Wake(o.offers)
}

// takeOffers claims the partitions released to this node. The ring assigns any that it fails to
// get.
func (o *Ownership) takeOffers(ctx context.Context) {
	var chances []chance
	o.mu.Lock()
	for n, x := range o.offered {
		if o.owned[n] == nil && !o.leaving && o.requested == room.NodeActive {
			chances = append(chances, chance{partition: n, seen: strconv.FormatUint(x.epoch, 10), from: x.from})
		}
	}
	clear(o.offered)
	o.mu.Unlock()
	if !o.env.Lease.Valid() {
		return
	}
	if err := o.claim(ctx, chances); err != nil && ctx.Err() == nil {
		o.env.Trouble.Note("partitions cannot be claimed", err)
	}
}

// Alone reports whether there is no node to hand over to.
func (o *Ownership) Alone() bool {
	s := o.assignment()
	for n := range replog.Partitions {
		if owner := s.owner(n, 0); owner != "" && owner != o.env.ID {
			return false
		}
	}
	return true
}

// Drain hands over all partitions and stops claiming. If the lease is not valid, Drain waits for
// it, but leaves time to close the sockets. It returns an error if some partitions are still owned.
func (o *Ownership) Drain(ctx context.Context) error {
	o.mu.Lock()
	o.leaving = true
	o.mu.Unlock()
	patient, cancel := flow.MostOf(ctx)
	defer cancel()
	for {
		list := o.list()
		if len(list) == 0 {
			return nil
		}
		if !o.env.Lease.Wait(patient) {
			return fmt.Errorf("partitions not handed over because the lease is no longer valid: %d", len(list))
		}
		s := o.assignment() // successors may have gone since the last round
		for _, p := range list {
			select {
			case p.handOverTo <- s.owner(p.number, o.needs(p.number)):
			default:
			}
		}
		again := time.After(contendInterval) // retry failed handovers
		for waiting := true; waiting && len(list) > 0; {
			select {
			case <-list[0].finished:
				list = list[1:]
			case <-again:
				waiting = false
			case <-ctx.Done():
				return fmt.Errorf("partitions not handed over in time: %d", len(o.list()))
			}
		}
	}
}

// handOver gives the partition to another node, or releases it to any node if to is empty. It
// reports false if this node still owns it.
func (p *partition) handOver(to string) bool {
	began := time.Now()
	p.all.readers.remove(p)
	for len(p.queue) > 0 {
		p.process(p.drain(nil))
	}
	p.finishAwaited()
	ctx, cancel := context.WithTimeout(p.ctx, handOverTimeout)
	defer cancel()
	p.handedOver.Store(true)
	err := p.release(ctx, to)
	if err != nil {
		p.handedOver.Store(false)
		if p.ctx.Err() != nil {
			return true
		}
		p.env.Trouble.Note("partitions cannot be handed over", err)
		if !p.stopped {
			p.all.readers.add(p, p.replica.Position)
		}
		return false
	}
	p.all.gaveUp(p.number)
	if to != "" {
		p.config.Peers.Release(to, p.number, p.epoch)
		flow.Sleep(p.ctx, takeTimeout, p.taken)
	}
	took := time.Since(began)
	nodeenv.Observe(p.config.Counts.HandingOver, took)
	p.config.Counts.HandOvers.Add(1)
	p.config.Counts.HandOverTime.Add(int64(took))
	p.config.Journal.Note(journal.Entry{Kind: journal.Ownership, Cause: "handed over", Partitions: []int{p.number}, Seconds: took.Seconds()})
	if to != "" {
		flow.Sleep(p.ctx, min(took, maxRest), nil)
	}
	return true
}

// finishAwaited waits for the awaited rooms for as long as they make progress. With a limit on the
// total time, a room with a long backlog would make every attempt fail.
func (p *partition) finishAwaited() {
	for stalled := false; len(p.replica.Awaited) > 0 && !p.stopped && !stalled; {
		ctx, cancel := context.WithTimeout(p.ctx, handOverTimeout)
		p.arriveNext(ctx)
		stalled = ctx.Err() != nil
		cancel()
	}
}

// The next handover waits up to takeTimeout for the new owner to serve this partition's rooms, and
// then as long again, up to maxRest. If many handovers ran at once, each would take as long as all
// together, and would delay other traffic too.
const takeTimeout, maxRest = 50 * time.Millisecond, 10 * time.Millisecond

// notifyTaken notifies the previous owner once no room is waiting to be loaded.
func (p *partition) notifyTaken() {
	if p.from != "" && len(p.replica.Awaited) == 0 {
		p.config.Peers.Taken(p.from, p.number)
		p.from = ""
	}
}

// Taken records that the new owner is serving a partition that this node handed over.
func (o *Ownership) Taken(n int) {
	if p := o.get(n); p != nil {
		flow.Wake(p.taken)
	}
}

// handOverTimeout is how long the last outputs and the release may take.
const handOverTimeout = 3 * time.Second

func (p *partition) release(ctx context.Context, to string) error {
	if len(p.replica.Awaited) > 0 && !p.stopped || p.restoring() {
		return errors.New("rooms are still being loaded or rewritten")
	}
	p.diffs.building.Wait() // takes milliseconds; otherwise the sessions would lose their sockets
	select {
	case <-p.config.Outbox.Flushed():
	case <-ctx.Done():
		return ctx.Err()
	}
	if !p.calledBack(ctx) {
		return ctx.Err()
	}
	if !p.hooks.flush(ctx) {
		return errors.New("webhooks are not queued yet")
	}
	p.check()
	// A stopped partition may still have waiting items, whose outputs have not been sent.
	err := p.fencedRun(ctx, schema.ReleaseScript, nil, p.replica.Settled().Position.String(), to, p.usedJustNow())
	switch {
	case checkpoint.IsFenced(err):
		return p.ctx.Err()
	case checkpoint.IsForgotten(err):
		p.restore()
	}
	return err
}

// usedJustNow returns the rooms with changes that Redis could still lose. If their entries have
// been trimmed, the next owner would otherwise not load them, and could not restore them.
func (p *partition) usedJustNow() (names []byte) {
	for name, at := range p.lastUse {
		if time.Since(at) < redisx.LastingAfter && len(names) < maxJustUsed {
			names = replog.AppendText(names, name)
		}
	}
	return names
}

// maxJustUsed is the approximate limit on the room names in a release, in bytes.
const maxJustUsed = 64 << 10

// fetchRecent loads the rooms that the previous owner listed in its release.
func (p *partition) fetchRecent() {
	if !p.stopped {
		p.fetch(p.recent)
	}
	p.recent = nil
}

// Surplus counts the partitions that another node should own.
func (o *Ownership) Surplus() (n int) {
	s := o.assignment()
	if s.lastResort {
		return 0
	}
	for _, p := range o.list() {
		if to := s.owner(p.number, o.needs(p.number)); to != "" && to != o.env.ID {
			n++
		}
	}
	return n
}
