package doctor

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	"github.com/weftsync/weft/internal/storage/writebehind"
)

const (
	// reservedFiles is how many descriptors a node needs for Redis, the other nodes and files.
	reservedFiles = 300
	// lowFileLimit is the threshold below which a limit was clearly not chosen for a server.
	lowFileLimit = 4096
)

func (c Config) descriptors(context.Context) []Finding {
	f := Finding{Check: "descriptors", Text: "no limit per process"}
	if c.MaxFiles > 0 {
		f.Text, f.Metric, f.Value = fmt.Sprintf("the limit per process is %d", c.MaxFiles), "descriptors", float64(c.MaxFiles)
		if c.MaxFiles < lowFileLimit || c.MaxFiles < c.MaxConnections+reservedFiles {
			f.Level, f.Todo = Warning, fmt.Sprintf("each socket needs one: raise the limit (ulimit -n, or systemd's LimitNOFILE) above %d", max(c.MaxConnections+reservedFiles, lowFileLimit))
		}
	}
	return []Finding{f}
}

// Notes of [Config.Ready] that get findings of their own.
const (
	// PagesNote begins a note about refused pages. If it ends in ": ok", the refusals are routine.
	PagesNote = "pages: "
	// NoDetailsNote means that the address does not show the details of /readyz.
	NoDetailsNote = "no details"
)

// server checks the health of a running server.
func (c Config) server(ctx context.Context) (all []Finding) {
	if c.Ready == nil {
		return nil
	}
	ready, notes, err := c.Ready(ctx)
	switch {
	case err != nil && c.ServerOptional:
		return skipped("server", "none could be asked at the default address", "start one, or name it with --config or --api-url")
	case err != nil:
		f := findingFrom("server", Error, "", err.Error())
		f.Todo = cmp.Or(f.Todo, "check that weft is running, and read its log")
		return []Finding{f}
	case ready:
		all = append(all, Finding{Check: "server", Text: "the server is ready"})
	default:
		all = append(all, Finding{Check: "server", Level: Error, Text: "the server is not ready", Todo: "see the other findings and the server's log"})
	}
	for _, note := range notes {
		level := Warning
		if !ready {
			level = Error
		}
		f := findingFrom("server", level, "", note)
		if text, ok := strings.CutPrefix(note, ArchiveNote); ok && strings.HasPrefix(text, writebehind.RollbackHeading) {
			f = findingFrom("archive", level, "", text)
		} else if ok {
			f = Finding{Check: "archiving", Level: level, Text: text, Todo: "keep the nodes running until the archive has caught up"}
		} else if text, ok := strings.CutPrefix(note, "wal: "); ok {
			f = Finding{Check: "wal", Level: level, Text: "the write-ahead log is " + text, Todo: "check its disk or database; see docs/recovery.md#the-write-ahead-log-has-a-problem"}
		} else if text, ok := strings.CutPrefix(note, PagesNote); ok {
			f = pagesFinding(text, level)
		} else if text, ok := strings.CutPrefix(note, "nodes: "); ok {
			f = findingFrom("node failures", Warning, "", text)
		} else if text, ok := strings.CutPrefix(note, "redis: "); ok {
			f = findingFrom("redis failures", Warning, "", text)
		} else if note == NoDetailsNote {
			f = skipped("refusals and node failures", "this address does not show /readyz?verbose", "set --api-url to a node's admin address, or with --one-port use a key with the scope nodes")[0]
		}
		all = append(all, f)
	}
	return all
}

// pagesFinding turns the rest of a [PagesNote] into a finding.
func pagesFinding(text string, level Level) Finding {
	if text == "ok" {
		return Finding{Check: "refusals", Text: "no client was refused in the last minute"}
	}
	if routine, ok := strings.CutSuffix(text, ": ok"); ok {
		return Finding{Check: "refusals", Text: routine}
	}
	return findingFrom("refusals", level, "", text)
}
