package assembly

import (
	"context"
	"crypto/sha256"
	"fmt"
	"io/fs"
	"os"
	"path"
	"strings"

	"github.com/weftsync/weft/internal/storage/wal"
)

// TakenOverMemo names the archive's memo with the fingerprint of the data folder that was last taken over. It keeps a
// later start from reading every room again, and from renewing revocations that were lifted since.
const TakenOverMemo = "data-folder"

// isTakenOver reports whether the node's archive is known to have taken a data folder over, as the folder is now.
func (n *Node) isTakenOver(ctx context.Context, dir string) bool {
	memos := n.rooms.memos()
	if memos == nil {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, n.StartTimeout)
	defer cancel()
	known, _, err := memos.Memos(ctx, "")
	if err != nil {
		return false
	}
	fingerprint, err := FolderFingerprint(dir)
	return err == nil && known[TakenOverMemo] == fingerprint
}

// EmptyFingerprint is the fingerprint of a folder without rooms and revocations.
var EmptyFingerprint = fmt.Sprintf("%x", sha256.Sum256(nil))

// FolderFingerprint returns a text that changes when a folder's rooms or revocations do.
func FolderFingerprint(dir string) (string, error) {
	sum := sha256.New()
	err := fs.WalkDir(os.DirFS(dir), ".", func(name string, e fs.DirEntry, err error) error {
		switch {
		case err != nil && e != nil && e.IsDir() && name != ".": // such as lost+found
			return fs.SkipDir
		case err != nil:
			return err
		case e.IsDir() && name != "." && strings.HasPrefix(e.Name(), ".") && name != wal.FolderName:
			return fs.SkipDir
		case path.Ext(name) != ".json" && name != ".weft.memos" && (path.Dir(name) != wal.FolderName || path.Ext(name) != wal.Suffix):
			return nil
		}
		info, err := e.Info()
		if err == nil {
			fmt.Fprintf(sum, "%q %d %d\n", name, info.Size(), info.ModTime().UnixNano())
		}
		return err
	})
	return fmt.Sprintf("%x", sum.Sum(nil)), err
}
