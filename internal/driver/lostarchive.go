package driver

import (
	"context"
	"errors"

	"github.com/weftsync/weft/internal/engine/document"
)

// IfArchiveLost ends the errors that an operator meets when a cluster's archive is gone.
const IfArchiveLost = "if the cluster's archive is lost for good, see `weft archive replace --help`"

// ErrArchiveUnread is wrapped by a cluster's error for a request that needed its archive.
var ErrArchiveUnread = errors.New("the archive cannot be read")

// AbsentArchive is the storage with which a command joins a cluster whose archive it cannot read, in
// order to read the rooms that Redis has.
type AbsentArchive struct {
	ArchiveID string
	Why       error // the result of every call
}

// Load fails.
func (a AbsentArchive) Load(context.Context, string) (*document.Snapshot, error) { return nil, a.Why }

// Save fails.
func (a AbsentArchive) Save(context.Context, string, *document.Snapshot) error { return a.Why }
