package folder

import (
	"os"
	"strings"

	"github.com/weftsync/weft/internal/storage/osfile"
)

// An object's path is its key, unless the file system refuses so long a name. Each long name is then split into
// folders, whose names end in a mark that no key contains. Readers know both forms, so a copy opens anywhere.
const (
	shortName        = 100
	continuationMark = "+"
)

// split returns the other form of a key, or of a prefix that ends in a slash. Without long names, both are the same.
func split(key string) string {
	var path strings.Builder
	for name := range strings.SplitAfterSeq(key, "/") {
		for ; len(strings.TrimSuffix(name, "/")) > shortName; name = name[shortName:] {
			path.WriteString(name[:shortName] + continuationMark + "/")
		}
		path.WriteString(name)
	}
	return path.String()
}

// locate returns the path of an object, or the path to try first for a new object.
func locate(root *os.Root, key string) string {
	if path := split(key); path != key {
		if _, err := root.Lstat(path); !isNotExist(err) {
			return path
		}
		if _, err := root.Lstat(key); osfile.IsRefusedName(err) {
			return path
		}
	}
	return key
}
