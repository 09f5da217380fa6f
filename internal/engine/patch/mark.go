package patch

import (
	"bytes"
	"fmt"

	"github.com/weftsync/weft/internal/wire"
)

// A mark is the deletion of the component ENTITY/weft:own:HASH, which never exists. It tells a client that the entity is its
// user's. The hash is that of the subject, because the next user of a computer may find the same stored copy.
const markName = "/weft:own:"

// MarkSuffix returns how the keys of a subject's marks end.
func MarkSuffix(subject string) string {
	return fmt.Sprintf(`%s%08x"`, markName, uint32(Hash([]byte(subject), nil)))
}

func isMark(key []byte) bool {
	return bytes.HasSuffix(key[:max(0, len(key)-len(`01234567"`))], []byte(markName))
}

// TakeMarks takes the marks out of a list as [TakeOut] does, and returns them. A copy of the list keeps its marks.
func TakeMarks(l *wire.List) (marks wire.ComponentPatches) {
	for _, p := range Entries(l) {
		if isMark(p.Key) {
			marks = append(marks, *p)
		}
	}
	if marks == nil {
		return nil
	}
	l.Patches = Clone(l).Patches
	TakeOut(l, isMark)
	return marks
}
