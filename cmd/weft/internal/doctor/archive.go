package doctor

import (
	"context"
	"fmt"
	"time"
)

// ArchiveNote begins a server's note about its archive.
const ArchiveNote = "archive: "

// archive reads from the archive. A node notices that it is down only when it needs it.
func (c Config) archive(ctx context.Context) []Finding {
	if c.Archive == nil {
		return skipped("archive", "no archive was given", "if the server has one, set --archive-url or WEFT_ARCHIVE_URL, or name the server's file with --config")
	}
	began := time.Now()
	name, err := c.Archive(ctx)
	if err != nil {
		return []Finding{{Check: "archive", Level: Error, Text: err.Error(), Todo: "on a node that gets this error, only the rooms in use work"}}
	}
	took := time.Since(began)
	return []Finding{{
		Check: "archive", Text: fmt.Sprintf("%s answers in %s", name, took.Round(100*time.Microsecond)),
		Metric: "archive_latency_seconds", Value: took.Seconds(),
	}}
}
