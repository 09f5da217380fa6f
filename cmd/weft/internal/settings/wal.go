package settings

import (
	"errors"
	"path/filepath"
	"strings"
	"time"

	"github.com/weftsync/weft/internal/storage/wal"
	"github.com/weftsync/weft/room"
)

// The values of the setting wal, besides a folder.
const (
	walAuto     = "auto"
	walOff      = "off"
	walPostgres = "postgres"
)

func parseWAL(text string) (string, error) {
	switch word := strings.ToLower(text); {
	case word == walAuto, word == walOff, word == walPostgres:
		return word, nil
	case word == "false": // to Helm, off is a boolean
		return walOff, nil
	case strings.Contains(text, "://"):
		return "", errors.New("must not be a URL: write postgres for a table in the archive's database, or a folder's path")
	case strings.HasPrefix(text, "~"):
		return "", errors.New("begins with ~, which only a shell expands: write the full path")
	case !strings.ContainsAny(text, `/\`):
		return "", errors.New("must be auto, off, postgres, or a folder's path with a slash, such as ./wal")
	}
	return text, nil
}

// scheme returns the scheme of the archive's URL, which is "file" for a path and without an archive.
func (a *Archive) scheme() string {
	if scheme, _, found := strings.Cut(a.URL, "://"); found {
		return strings.ToLower(scheme)
	}
	return "file"
}

// chooseWAL sets a single node's write-ahead log, and the save interval that goes with it.
func (o *Server) chooseWAL(t Table) error {
	scheme := o.Archive.scheme()
	isPostgres := strings.HasPrefix(scheme, walPostgres)
	isBucket := scheme != "file" && !isPostgres
	switch setting := t.find("wal"); {
	case o.Shared(), o.wal == walOff, o.wal == walAuto && o.Store == StoreMemory:
		return nil
	case o.Store == StoreMemory:
		return setting.Invalid("has no effect with --store memory, which keeps no room")
	case o.wal == walPostgres && !isPostgres:
		return setting.Invalid("can be postgres only with an archive-url that begins with postgres://; for other storage, name a folder")
	case o.wal == walAuto && isBucket: // nobody has said that the data folder outlasts its container
		o.Rooms.WAL = filepath.Join(o.DataDir, wal.BesideStorage)
		o.Rooms.EphemeralWAL = true
	case o.wal == walAuto, o.wal == walPostgres:
		o.Rooms.WAL = room.WALInStorage
	default:
		o.Rooms.WAL = o.wal
	}
	if save := t.find("save-interval"); !o.Archived() && !save.IsSet() {
		save.text, o.Rooms.SaveInterval, o.Cluster.SaveInterval = "1m", time.Minute, time.Minute
	}
	return nil
}
