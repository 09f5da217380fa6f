package assembly

import (
	"path/filepath"

	"github.com/weftsync/weft/internal/text/shorttext"
	"github.com/weftsync/weft/room"
)

// revocationsFolder is in the data folder of a node with an application's storage. It is a data folder without rooms.
const revocationsFolder = "revocations"

// openAppStorage returns the config's Storage, with a place for the revocations if that has none.
func (n *Node) openAppStorage() (openStorage, error) {
	if n.Storage.Memos != nil || n.DataDir == "" || !n.hasAppStorage() {
		return openStorage{Description: n.Storage}, nil
	}
	folder, err := n.openFolder(filepath.Join(n.DataDir, revocationsFolder))
	if err != nil {
		return openStorage{}, err
	}
	withMemos := *n.Storage
	withMemos.Memos = folder
	return openStorage{Description: &withMemos, closer: folder}, nil
}

// watchAppStorage reports the rooms that an application's storage fails to save or load. That is no reason to send clients
// elsewhere: it may concern one row, and other nodes have the same storage.
func (n *Node) watchAppStorage(stats func() room.Stats) {
	if !n.hasAppStorage() {
		return
	}
	n.Health.AddCheck(roomsCheck, func() []string {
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
