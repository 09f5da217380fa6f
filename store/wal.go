package store

import (
	"net/url"
	"path/filepath"

	"github.com/weftsync/weft/internal/wal"
)

type housed = wal.Housed

// walHome tells a [room.Manager] where its write-ahead log may be.
func (f *File) walHome(string) wal.Home {
	return wal.Home{Segments: logIn(f.dir), ID: url.PathEscape(f.absolute), Location: f.absolute, Files: true}
}

func logIn(dir string) wal.Segments { return wal.NewFolder(filepath.Join(dir, wal.FolderName)) }
