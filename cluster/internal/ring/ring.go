package ring

import (
	"fmt"
	"slices"
	"strconv"

	"github.com/buraksezer/consistent"
	"github.com/cespare/xxhash/v2"

	"github.com/weftsync/weft/cluster/internal/format"
	"github.com/weftsync/weft/cluster/internal/replog"
)

const (
	hash = "xxhash64"
	// placement names the first version of the library that places members as today's does. Redis
	// stores it, so it changes only if the owners do.
	placement = "buraksezer/consistent v1.0.0"
)

// replication is the number of ring points per member, keyed by the format version that introduced
// it. All nodes use the ring of the version they write, so a new version can change any parameter
// but the number of partitions.
var replication = map[int]int{1: 100}

func replicationOf(version int) int {
	for ; version > format.Oldest && replication[version] == 0; version-- {
	}
	return replication[version]
}

// loadOf returns a member's largest share in a format version, as a multiple of the average.
func loadOf(version int) float64 {
	if version < format.Packed {
		return 1.25
	}
	return 1.05
}

// VersionParameter names the parameter in Redis that holds the version that all nodes write.
const VersionParameter = "version"

// Parameters returns the values that nodes must agree on, for a version, before they can share
// rooms. They are stored in Redis, and a node with different values must not join.
func Parameters(version int) map[string]string {
	return map[string]string{
		VersionParameter: strconv.Itoa(version),
		"partitions":     strconv.Itoa(replog.Partitions),
		"replication":    strconv.Itoa(replicationOf(version)),
		"load":           strconv.FormatFloat(loadOf(version), 'f', -1, 64),
		"hash":           hash,
		"ring":           placement,
	}
}

// Ring says which member should own each partition; Redis says which one does. It depends only on
// the set of members, so nodes that know the same members agree. Members are node names rather than
// incarnations, so a node restarted in place gets its partitions back. Names may also all change,
// as a Deployment's pod names do. [gossip.NewestOf] maps names to incarnations.
//
// A Ring is immutable and safe for concurrent use.
type Ring struct {
	owners [replog.Partitions]string
}

// New returns the ring for members, ignoring order and duplicates. With no members, no partition
// has an owner.
func New(members []string, version int) *Ring {
	members = slices.Clone(members)
	slices.Sort(members)
	members = slices.Compact(members)
	r := &Ring{}
	if len(members) == 0 {
		return r
	}
	owners, err := distribute(members, loadOf(version), replicationOf(version))
	if err != nil {
		// Cannot happen with this load and distinct hashes. All nodes would hit the same error for
		// the same members, so use a deterministic fallback.
		for p := range r.owners {
			r.owners[p] = members[p%len(members)]
		}
		return r
	}
	r.owners = owners
	return r
}

// distribute asks the library for the owner of every partition. The library
// panics if the members, with that load, have no room for all partitions.
func distribute(members []string, load float64, replication int) (owners [replog.Partitions]string, err error) {
	defer func() {
		if p := recover(); p != nil {
			err = fmt.Errorf("placing %d partitions on %d members: %v", replog.Partitions, len(members), p)
		}
	}()
	named := make([]consistent.Member, len(members))
	for i, m := range members {
		named[i] = member(m)
	}
	c := consistent.New(named, config(load, replication))
	for p := range owners {
		owners[p] = c.GetPartitionOwner(p).String()
	}
	return owners, nil
}

func config(load float64, replication int) consistent.Config {
	return consistent.Config{
		Hasher:            hasher{},
		PartitionCount:    replog.Partitions,
		ReplicationFactor: replication,
		Load:              load,
	}
}

type member string

func (m member) String() string { return string(m) }

type hasher struct{}

func (hasher) Sum64(b []byte) uint64 { return xxhash.Sum64(b) }

// Owner is the member that should own a partition, "" if there is none.
func (r *Ring) Owner(partition int) string {
	if partition < 0 || partition >= replog.Partitions {
		return ""
	}
	return r.owners[partition]
}
