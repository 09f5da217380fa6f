package ring

import (
	"crypto/sha256"
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"

	"github.com/buraksezer/consistent"

	"github.com/weftsync/weft/cluster/internal/format"
	"github.com/weftsync/weft/cluster/internal/replog"
	"github.com/weftsync/weft/internal/testutil/race"
	"github.com/weftsync/weft/internal/testutil/testrand"
)

func nodeNames(n int) []string {
	names := make([]string, n)
	for i := range names {
		names[i] = fmt.Sprintf("weft-%d", i)
	}
	return names
}

func TestRingPartitionsMatchLibrary(t *testing.T) {
	c := consistent.New(nil, config(loadOf(1), replicationOf(1)))
	for i := range 2000 {
		room := fmt.Sprintf("room/%d", i)
		if got, want := replog.PartitionOf(room), c.FindPartitionID([]byte(room)); got != want {
			t.Fatalf("partitionOf(%q) = %d, the library says %d", room, got, want)
		}
	}
}

// The same members must give the same ring on every node and in every build. These owners may
// change only together with Parameters.
func TestRingIsDeterministic(t *testing.T) {
	names := nodeNames(7)
	want := New(names, 1)
	for range 20 {
		testrand.Shuffle(names)
		if New(append(names, names[0]), 1).owners != want.owners {
			t.Fatalf("the members in the order %v give another ring", names)
		}
	}
	three := New(nodeNames(3), 1)
	var got []string
	for p := range 12 {
		got = append(got, strings.TrimPrefix(three.Owner(p), "weft-"))
	}
	if s := strings.Join(got, ""); s != "210000110002" {
		t.Errorf("the owners of partitions 0 to 11 among three nodes are %s, were 210000110002", s)
	}
}

// The digest is that of the library's version that Parameters names. A cluster must not mix placements.
func TestLibraryPlacesMembersAsParametersSay(t *testing.T) {
	race.Skip(t)
	digest := sha256.New()
	for _, version := range []int{1, format.Packed} {
		for n := 1; n <= 50; n++ {
			digest.Write([]byte(strings.Join(New(nodeNames(n), version).owners[:], " ")))
		}
	}
	if got := fmt.Sprintf("%x", digest.Sum(nil)[:8]); got != "9984a2b3adc138e7" {
		t.Errorf("the owners have the digest %s, which is not that of %s", got, placement)
	}
}

func TestRingSpreads(t *testing.T) {
	race.Skip(t)
	t.Run("version 1", func(t *testing.T) { testSpread(t, 1, 1.25) })
	t.Run("version 6", func(t *testing.T) { testSpread(t, format.Packed, 1.05) })
}

func testSpread(t *testing.T, version int, load float64) {
	for n := 1; n <= 50; n++ {
		names := nodeNames(n)
		if _, err := distribute(names, loadOf(version), replicationOf(version)); err != nil {
			t.Error(err)
		}
		r := New(names, version)
		maxShare := int(math.Ceil(replog.Partitions * load / float64(n)))
		counts := map[string]int{}
		for p := range replog.Partitions {
			counts[r.Owner(p)]++
		}
		for name, has := range counts {
			if !slices.Contains(names, name) || has > maxShare {
				t.Errorf("%d nodes: %q owns %d, want at most %d", n, name, has, maxShare)
			}
		}
	}
}

func TestRingMovesFewPartitions(t *testing.T) {
	three, four := New(nodeNames(3), 1), New(nodeNames(4), 1)
	moved, between := 0, 0
	for p := range replog.Partitions {
		was, is := three.Owner(p), four.Owner(p)
		if was != is {
			moved++
			if is != "weft-3" {
				between++
			}
		}
	}
	t.Logf("from 3 to 4 nodes %d of %d partitions move, %d of them between nodes that stay", moved, replog.Partitions, between)
	if share := float64(moved) / replog.Partitions; share < 0.18 || share > 0.32 {
		t.Errorf("%.0f %% move, want about a quarter", 100*share)
	}
	if between > replog.Partitions/20 {
		t.Errorf("%d partitions move between nodes that stay", between)
	}
	if New(nodeNames(3), 1).owners != three.owners {
		t.Error("the ring differs after returning to three nodes")
	}
}

func TestRingWithoutMembers(t *testing.T) {
	for _, r := range []*Ring{New(nil, 1), New([]string{}, 1)} {
		for _, p := range []int{-1, 0, replog.Partitions - 1, replog.Partitions} {
			if o := r.Owner(p); o != "" {
				t.Errorf("owner(%d) = %q", p, o)
			}
		}
	}
	r := New([]string{"a"}, 1)
	for p := range replog.Partitions {
		if r.Owner(p) != "a" {
			t.Errorf("in a ring of one %q owns partition %d", r.Owner(p), p)
		}
	}
	if r.Owner(-1) != "" || r.Owner(replog.Partitions) != "" {
		t.Error("a nonexistent partition has an owner")
	}
}

// The library panics if there is not room for all partitions.
func TestRingSurvivesTheLibrary(t *testing.T) {
	if _, err := distribute(nodeNames(3), 0.5, 100); err == nil || !strings.Contains(err.Error(), "not enough room") {
		t.Errorf("half the load gives %v", err)
	}
}

func TestRingParameters(t *testing.T) {
	p := Parameters(1)
	for name, want := range map[string]string{
		"partitions": "271", "replication": "100", "load": "1.25",
		"hash": "xxhash64", "ring": "buraksezer/consistent v1.0.0", "version": "1",
	} {
		if p[name] != want {
			t.Errorf("%s is %q, want %q", name, p[name], want)
		}
	}
	if before, after := Parameters(format.Packed - 1)["load"], Parameters(format.Packed)["load"]; before != "1.25" || after != "1.05" {
		t.Errorf("the bound goes from %s to %s", before, after)
	}
}

func BenchmarkRing(b *testing.B) {
	names := nodeNames(10)
	for b.Loop() {
		New(names, 1)
	}
}
