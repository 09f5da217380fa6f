package lease

import (
	"context"
	"errors"
	"time"

	"github.com/weftsync/weft/internal/flow"
	"github.com/weftsync/weft/store/archive/internal/format"
	"github.com/weftsync/weft/store/archive/internal/objects"
)

const (
	// successorGrace is how long a released lease is left to the successor that may have asked for it.
	successorGrace = 2 * time.Second
	// maxMissedProbes is how many probes in a row a holder must miss before a waiting node considers it dead.
	maxMissedProbes = 3
)

// AwaitVacancy returns once the lease has stayed free, or its holder has stayed silent, or with the context's error.
func AwaitVacancy(ctx context.Context, st *objects.Store) error {
	var (
		last   format.Tag
		since  time.Time // the record's last change, or the holder's last answer
		missed int
	)
	for missed < maxMissedProbes && flow.Sleep(ctx, answerInterval, nil) {
		rec, tag, err := st.ReadLeaseRecord(ctx)
		switch {
		case err != nil || tag != last: // during an outage, the holder cannot answer either
			last, since, missed = tag, time.Now(), 0
		case rec.Holder.Kind == format.KindCluster: // only an operator can give a cluster's archive to a single node
		case rec.Token() == "":
			if time.Since(since) >= successorGrace {
				return nil
			}
		case time.Since(since) >= probeTimeout:
			missed++
			if node, err := probeHolder(ctx, st, rec, tag, ""); node != "" || err != nil {
				since, missed = time.Now(), 0
			}
		}
	}
	return ctx.Err()
}

// Abandoned reports whether the lease has a holder that does not answer a probe.
func Abandoned(ctx context.Context, st *objects.Store) (bool, error) {
	rec, tag, err := st.ReadLeaseRecord(ctx)
	if err != nil || rec.Token() == "" {
		return false, err
	}
	node, err := probeHolder(ctx, st, rec, tag, "")
	if errors.Is(err, objects.ErrConflict) {
		return false, nil
	}
	return node == "" && err == nil, err
}
