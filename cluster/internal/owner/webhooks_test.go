package owner

import (
	"testing"

	"github.com/weftsync/weft/cluster/internal/replog"
)

// Edits stop once an eighth of Redis, or 256 MiB, is used beyond the scarce level.
func TestWebhooksCannotFillAScarceRedis(t *testing.T) {
	for _, maxMemory := range []int64{64 << 20, 2 << 30, 4 << 30, 64 << 30} {
		queued := replog.Partitions * webhookQueueLimit(maxMemory, true)
		if all, left := queued+queued/2, min(maxMemory/8, 256<<20); all >= left {
			t.Errorf("in a Redis of %d bytes, queued and parked events may take %d, and %d are left", maxMemory, all, left)
		}
	}
}
