package lease

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/weftsync/weft/internal/text/setting"
	"github.com/weftsync/weft/room"
	"github.com/weftsync/weft/store/archive/internal/format"
	"github.com/weftsync/weft/store/archive/internal/objects"
)

// FirstIncarnation begins Holder.Born if the archive started empty and no node has crashed on it since. A room that
// such an archive lacks has never existed.
const FirstIncarnation = "first-"

const unnamed = "without a name"

// Acquire takes the lease, or joins it if the claimant's cluster holds it. A single node waits for another single node
// to hand over; any other live holder causes [objects.ErrUnfit]. Call [Lease.Start] next.
func Acquire(ctx context.Context, c Config) (*Lease, error) {
	mark, err := sharedHighWater(ctx, c.Claim)
	if err != nil {
		return nil, err
	}
	l := &Lease{config: c, stop: func() {}, stopAnswering: func() {}, highWater: mark}
	return l, l.acquire(ctx, format.RandomName())
}

func (l *Lease) acquire(ctx context.Context, token string) error {
	began := time.Now()
	rec, err := l.tryAcquire(ctx, token)
	for errors.Is(err, objects.ErrConflict) {
		rec, err = l.tryAcquire(ctx, token)
	}
	if err == nil {
		l.accept(rec, began)
		err = l.announce(ctx)
	}
	return err
}

// tryAcquire returns a record that names the claimant, or [objects.ErrConflict] if it must be called again.
func (l *Lease) tryAcquire(ctx context.Context, token string) (format.LeaseRecord, error) {
	st, c := l.config.Store, l.config.Claim
	rec, tag, err := st.ReadLeaseRecord(ctx)
	if err == nil && c.Cluster != nil {
		err = admitCluster(c.Spelling, st, &rec, c.ClusterID)
	}
	if err != nil || rec.Token() == token { // with this token, an earlier attempt has succeeded and lost its reply
		return rec, err
	}
	if rec.Token() != "" {
		if ours, err := l.challenge(ctx, rec, tag); ours || err != nil {
			return rec, err
		}
	}
	l.mu.Lock()
	l.previous = rec
	l.mu.Unlock()
	if c.Cluster != nil {
		rec.Cluster, rec.Holder, rec.ClusterToken = c.ClusterID, format.Holder{Kind: format.KindCluster}, token
	} else if rec.Holder, err = l.nextHolder(ctx, rec.Holder, token); err != nil {
		return rec, err
	}
	rec.Term++
	return rec, st.PutLeaseRecord(ctx, rec, tag)
}

// challenge reports whether the holder in rec is the claimant's own cluster. For any other holder, it returns an error
// unless that holder is dead.
func (l *Lease) challenge(ctx context.Context, rec format.LeaseRecord, tag format.Tag) (ours bool, err error) {
	st, c := l.config.Store, l.config.Claim
	announced := func() (bool, error) {
		if c.Cluster == nil {
			return false, nil
		}
		return c.Cluster.Shows(ctx, rec.Token())
	}
	if ours, err := announced(); ours || err != nil {
		return ours, err
	}
	var successor string
	bothSingle := c.Cluster == nil && rec.Holder.Kind == format.KindNode
	if bothSingle && !l.config.Yield {
		successor = cmp.Or(c.Node, unnamed)
	}
	node, err := probeHolder(ctx, st, rec, tag, successor)
	switch {
	case err != nil || node == "":
		return false, err
	case successor != "": // the holder is saving its rooms before it hands over
		return false, objects.ErrConflict
	case bothSingle:
		return false, ErrHeld
	}
	if ours, err := announced(); ours || err != nil { // a node announces its token before it answers
		return ours, err
	}
	return false, errInUse(c.Spelling, st, &rec, node)
}

// nextHolder returns the entry of this single node as the successor of was. The incarnation (Born) carries over only
// from a clean stop, because after a crash clients may have seen changes that the archive lacks.
func (l *Lease) nextHolder(ctx context.Context, was format.Holder, token string) (format.Holder, error) {
	next := format.Holder{Kind: format.KindNode, Name: l.config.Claim.Node, Token: token, Born: was.Born}
	switch {
	case was.Kind == format.KindCluster:
		return was, unfit(l.config.Claim.Spelling, "%s belongs to a cluster, and this is a single node: check %s and %s; "+
			"if that cluster has stopped for good, run `weft archive init --release`", l.config.Store.Location, setting.ArchiveURL, setting.RedisURL)
	case was.Token != "":
		l.config.Store.Log.Warn("the archive's previous node did not stop cleanly, and is fenced if it still runs; its write-ahead log, or else the pages, supply the changes that the archive lacks", "node", was.Name)
		next.Born = format.RandomName()
	case was.Born == "": // the archive is new, released, or a copy
		ids, err := l.config.Heads.IDs(ctx, room.ListOptions{Limit: 1})
		if next.Born = format.RandomName(); len(ids) == 0 {
			next.Born = FirstIncarnation + next.Born
		}
		return next, err
	}
	return next, nil
}

// unfit is [objects.Unfit] for a message that names settings.
func unfit(spelling setting.Spelling, message string, args ...any) error {
	return objects.Unfit("%s", spelling.Sprintf(message, args...))
}

// errInUse returns the error for an archive whose holder has answered a probe.
func errInUse(spelling setting.Spelling, st *objects.Store, rec *format.LeaseRecord, node string) error {
	who := fmt.Sprintf("the single node %q", node)
	if rec.Holder.Kind == format.KindCluster {
		who = "a cluster"
		if rec.Cluster != "" {
			who = fmt.Sprintf("the cluster with id %q", rec.Cluster)
		}
		who += fmt.Sprintf(", whose node %q has answered", node)
	}
	return unfit(spelling, "%s is in use by %s; it is running, and nothing was changed. An archive has one writer: "+
		"check %s and %s, or stop that first. For a staging server, make a copy with `weft archive copy`", st.Location, who, setting.ArchiveURL, setting.RedisURL)
}

// admitCluster returns an error if the archive belongs to a cluster with another id.
func admitCluster(spelling setting.Spelling, st *objects.Store, rec *format.LeaseRecord, id string) error {
	if rec.Cluster == "" || rec.Cluster == id {
		return nil
	}
	ours := fmt.Sprintf("this node's is %q", id)
	if id == "" {
		ours = "this node has none"
	}
	return unfit(spelling, "%s belongs to the cluster with id %q, and %s: check %s and %s; "+
		"if that cluster has stopped for good, run `weft archive init --release`", st.Location, rec.Cluster, ours, setting.ArchiveURL, setting.ClusterID)
}

// Release removes the holder and the cluster id from the lease record, unless the holder is alive.
func Release(ctx context.Context, st *objects.Store) error {
	return updateVacant(ctx, st, func(rec *format.LeaseRecord) error {
		rec.Cluster, rec.Holder, rec.ClusterToken = "", format.Holder{}, ""
		return nil
	})
}

// Attach assigns the archive to a cluster without acquiring the lease. It refuses if a holder is alive.
func Attach(ctx context.Context, st *objects.Store, clusterID string) error {
	if err := st.CheckConditionalWrites(ctx); err != nil {
		return err
	}
	return updateVacant(ctx, st, func(rec *format.LeaseRecord) error {
		err := admitCluster(setting.Spelling{}, st, rec, clusterID)
		rec.Cluster, rec.Holder, rec.ClusterToken = clusterID, format.Holder{Kind: format.KindCluster}, ""
		return err
	})
}

// updateVacant lets change edit the lease record and begins a new term, unless the holder answers a probe.
func updateVacant(ctx context.Context, st *objects.Store, change func(*format.LeaseRecord) error) error {
	return updateRecord(ctx, st, func(rec *format.LeaseRecord, tag format.Tag) error {
		was := *rec
		if err := change(rec); err != nil || *rec == was {
			return err
		}
		if was.Token() != "" {
			if node, err := probeHolder(ctx, st, was, tag, ""); err != nil {
				return err
			} else if node != "" {
				return errInUse(setting.Spelling{}, st, &was, node)
			}
		}
		rec.Term++
		return nil
	})
}

// updateRecord lets change edit the lease record, and stores it if it differs. It calls change again on a conflict.
func updateRecord(ctx context.Context, st *objects.Store, change func(*format.LeaseRecord, format.Tag) error) error {
	return objects.Retry(func() error {
		was, tag, err := st.ReadLeaseRecord(ctx)
		if err != nil {
			return err
		}
		rec := was
		if err := change(&rec, tag); err != nil || rec == was {
			return err
		}
		return st.PutLeaseRecord(ctx, rec, tag)
	})
}
