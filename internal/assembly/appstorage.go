package assembly

import (
	"path/filepath"

	"github.com/weftsync/weft/internal/assembly/revoke"
	"github.com/weftsync/weft/internal/shorttext"
	"github.com/weftsync/weft/room"
	"github.com/weftsync/weft/store"
	"github.com/weftsync/weft/store/archive"
)

// isAppStorage reports whether a storage is an application's own.
func isAppStorage(s room.Storage) bool {
	switch s.(type) {
	case nil, *store.File, *store.Memory, *archive.Single:
		return false
	}
	return true
}

// revocationsFolder is in the data folder of a node with an application's storage. It is a data folder without rooms.
const revocationsFolder = "revocations"

// openAppStorage returns the config's Storage, with a place for the revocations if that has none.
func (n *Node) openAppStorage() (openStorage, error) {
	if _, keepsThem := n.Storage.(revoke.Memos); keepsThem || n.DataDir == "" || !isAppStorage(n.Storage) {
		return openStorage{Storage: n.Storage}, nil
	}
	folder, err := n.openFolder(filepath.Join(n.DataDir, revocationsFolder))
	if err != nil {
		return openStorage{}, err
	}
	return openStorage{Storage: n.Storage, closer: folder, memos: folder}, nil
}

// watchAppStorage reports the rooms that an application's storage fails to save or load. That is no reason to send clients
// elsewhere: it may concern one row, and other nodes have the same storage.
func (n *Node) watchAppStorage(stats func() room.Stats) {
	if !isAppStorage(n.Storage) {
		return
	}
	n.Health.addCheck(roomsCheck, func() []string {
		now := stats()
		lines := unsavedLines(now.Unsaved)
		if now.LoadErr != nil {
			lines = append(lines, "the last load has failed: "+shorttext.OneLine(now.LoadErr))
		}
		if lines != nil {
			lines[0] = roomsCheck + ": " + lines[0]
		}
		return lines
	})
}
