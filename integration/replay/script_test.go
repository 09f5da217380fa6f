package replay

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"
	"time"
)

func TestAUserUpdatesOnlyWhatTheyCreated(t *testing.T) {
	s, err := newScript()
	if err != nil {
		t.Fatal(err)
	}
	owners := map[string]time.Duration{}
	for offset := time.Duration(0); offset < s.length(); offset += 3 * time.Second {
		first, before := s.from(offset)
		ids, exists := newIDs{}, map[string]bool{}
		for n, x := range slices.Concat(before, s[first:], s[:first]) {
			var m struct{ DocumentPatches, EphemeralPatches []map[string]map[string]any }
			var unsent batch
			unsent.add(x, ids, time.Second)
			frame := unsent.message("c")
			if err := json.Unmarshal(frame, &m); err != nil {
				t.Fatalf("%s: %v", frame, err)
			}
			if stamped, _ := json.Marshal(m.DocumentPatches); x.edit != strings.Contains(string(stamped), editStamp+"1000000") {
				t.Fatalf("wrong stamp: %s", frame)
			}
			for _, patch := range slices.Concat(m.DocumentPatches, m.EphemeralPatches) {
				for key, fields := range patch {
					if is, said := fields["_exists"].(bool); said {
						exists[key] = is
					} else if !exists[key] {
						t.Fatalf("from %v, message %d updates %s, which does not exist", offset, n, key)
					}
					if other, taken := owners[key]; taken && other != offset {
						t.Fatalf("two users write %s", key)
					}
					owners[key] = offset
				}
			}
		}
	}
}
