package archive_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/weftsync/weft/internal/driver"
	"github.com/weftsync/weft/internal/memory/budget"
	"github.com/weftsync/weft/internal/testutil/poll"
	"github.com/weftsync/weft/room"
	"github.com/weftsync/weft/store/archive"
	"github.com/weftsync/weft/store/archive/archivetest"
	"github.com/weftsync/weft/store/archive/internal/fixture"
)

// After many crashes, the replay of a log may give a room whose merged gaps cover the archived timestamp.
func TestArchiveIsNotAheadOfTheChangesThatContinueIt(t *testing.T) {
	ctx, config := t.Context(), archive.Config{Backend: new(archivetest.Memory)}
	check := func(_ any, err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	check(archive.Init(ctx, config))
	a, err := archive.Open(ctx, config)
	check(a, err)
	single, err := a.Single(ctx, archive.SingleConfig{})
	check(single, err)
	defer func() { check(nil, single.Close(ctx)) }()
	stored, err := room.ParseSnapshot([]byte(`{"timestamp":50,"state":{}}`))
	check(stored, err)
	check(single.SaveProgress(ctx, "r", room.Progress{Snapshot: stored}))

	p := room.Progress{Changes: []room.Change{{Before: 50, Timestamp: 100, Kind: "edit", Patches: []byte(`[{}]`)}}}
	p.Snapshot, err = room.ParseSnapshot([]byte(`{"timestamp":100,"state":{},"forgotten":[[1,100]]}`))
	check(p, err)
	if ahead, err := single.SaveProgress(ctx, "r", p); ahead != nil || err != nil {
		t.Errorf("ahead: %v; error: %v", ahead != nil, err)
	}
}

func TestRoomIsArchivedEarlyWhenItsChangesFillTheMemory(t *testing.T) {
	const limit = 16 << 20
	const edit = 8 << 10
	site := fixture.NewSite(t)
	n := startOneNode(t, site, driver.Within(driver.NewEnv("", budget.New(limit)), room.Config{}))
	first := n.add("r", "a")
	for i := range limit / 4 / edit {
		n.send("r", "documentPatches", fmt.Sprintf(`{"a":{"text":"%d %s"}}`, i, strings.Repeat("x", edit)))
	}
	a := site.Open()
	poll.Until(t, "a save long before the interval", func() bool {
		s, err := a.Load(t.Context(), "r")
		return err == nil && s != nil && s.Timestamp() > first+limit/32/edit
	})
}
