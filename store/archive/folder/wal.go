package folder

import (
	"path/filepath"

	"github.com/weftsync/weft/internal/wal"
)

type housed = wal.Housed

// walHome gives package archive the subfolder for a single node's write-ahead log.
func (b *Backend) walHome(string) wal.Home {
	return wal.Home{Segments: wal.NewFolder(filepath.Join(b.dir, wal.FolderName))}
}
