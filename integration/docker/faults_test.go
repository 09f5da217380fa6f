package docker

import (
	"os"
	"strings"
	"testing"
)

// TestFaults subjects a three-node cluster to every fault it must tolerate, while clients edit. By
// default each fault lasts a few seconds, with few clients. With WEFT_CHAOS=long the faults run one
// at a time at full load and length, followed by a table of results. Both modes check documents and
// ordering; only a long run enforces time limits.
func TestFaults(t *testing.T) {
	r := &report{}
	t.Run("all", func(t *testing.T) {
		for _, fault := range []struct {
			name string
			run  func(t *testing.T, r *report)
		}{
			{"nodes killed", faultKill},
			{"owner and edge killed together", faultKillTwo},
			{"rolling restart", faultRollingRestart},
			{"upgrade and downgrade", faultUpgrade},
			{"nodes of an old release", faultOldRelease},
			{"upgrade from the last release and back", faultUpgradeFromRelease},
			{"node stopped and continued", faultStop},
			{"redis killed", faultRedisKilled},
			{"redis down", faultRedisAway},
			{"redis replaced by a replica", faultReplica},
			{"redis fails over behind one address", faultDemoted},
			{"redis full", faultRedisFull},
			{"redis AOF truncated, rooms idle", faultAOFTruncated},
			{"redis and an owner lose the same edits", faultLostTogether},
			{"large messages over slow links", faultLargeMessages},
			{"joins of large rooms", faultLargeJoins},
			{"isolated from redis", faultIsolatedFromRedis},
			{"isolated from the gossip", faultIsolatedFromGossip},
			{"nodes cut off from each other", faultNodesApart},
			{"replies to appends lost", faultLostReplies},
			{"nodes join and leave", faultJoinAndLeave},
			{"owner stalled", faultStalled},
			{"redis cluster, slots move", faultReshard},
			{"redis cluster, slots stay open", faultSlotsOpen},
			{"redis cluster, a master stalls", faultMasterStalls},
			{"redis cluster, master killed", faultShard},
			{"sentinels, master killed", faultSentinel},
			{"archive slow", faultArchiveSlow},
			{"archive down", faultArchiveDown},
			{"archive loses replies", faultArchiveLosesReplies},
			{"archive goes back", faultArchiveGoesBack},
		} {
			t.Run(fault.name, func(t *testing.T) {
				// An upgrade's load is the heaviest. On slow cores, a second cluster keeps its partitions from moving.
				if !chaos(t) && !strings.HasPrefix(fault.name, "upgrade") {
					t.Parallel()
				}
				fault.run(t, r)
			})
		}
	})
	r.print(os.Stdout)
}
