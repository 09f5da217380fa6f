package undo

import (
	"fmt"
	"math/rand/v2"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/weftsync/weft/internal/testutil/race"
)

func liveHeap() int {
	var m runtime.MemStats
	runtime.GC()
	runtime.GC() // the first keeps what pools have
	runtime.ReadMemStats(&m)
	return int(m.HeapAlloc)
}

// A revert that takes more than its estimate is neither refused for good nor ever granted.
func TestMemoryCoversWhatThePlannerKeeps(t *testing.T) {
	race.Skip(t)
	const keys = 8200 // half of them are a bulk patch, which packs pages at once
	boards := map[string]string{
		"tiny components": `"%x/block":{"_exists":true}`,
		"short values":    `"%x/block":{"_exists":true,"tag":0,"position":0,"size":0,"rotateZ":"","flip":0,"rank":0}`,
		"long texts":      `"%x/block":{"_exists":true,"text":"` + strings.Repeat("x", 1000) + `"}`,
	}
	for board, create := range boards {
		key, _, _ := strings.Cut(create, ":")
		remove, move := key+`:{"_exists":false}`, key+`:{"position":[1,2]}`
		for work, steps := range map[string][]string{
			"deletes":               {"ada" + create, "bob" + remove},
			"moves what is edited":  {"ada" + create, "bob" + move, "ada" + key + `:{"rank":"b"}`},
			"creates what is moved": {"bob" + create, "ada" + move},
			"creates again":         {"ada" + create, "bob" + remove, "bob" + create},
		} {
			for _, parts := range []int{2, 50} {
				before, planner := liveHeap(), NewPlanner(nil)
				random := rand.New(rand.NewPCG(1, 2))
				for _, step := range steps {
					for part := range slices.Chunk(random.Perm(keys), keys/parts) {
						var entries []string
						for _, i := range part {
							entries = append(entries, fmt.Sprintf(step[3:], i))
						}
						change := editAt(int(planner.Timestamp())+1, step[:3]+"{"+strings.Join(entries, ",")+"}")
						if err := planner.Follow(change, change.By("bob")); err != nil {
							t.Fatal(err)
						}
					}
				}
				if kept, estimate := liveHeap()-before, planner.Memory(); kept > estimate || kept < estimate/2 {
					t.Errorf("%s; bob %s, in %d parts: the planner keeps %d bytes, and estimates %d", board, work, parts, kept, estimate)
				}
			}
		}
	}
}
