package folder

import (
	"path/filepath"

	"github.com/weftsync/weft/internal/storage/wal"
)

// LogSegments returns the place for a single node's write-ahead log. Only Weft's own packages can use it.
func (b *Backend) LogSegments(string) wal.Segments {
	return wal.NewFolder(filepath.Join(b.dir, wal.FolderName))
}
