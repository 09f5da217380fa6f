package wal

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/weftsync/weft/internal/engine"
	"github.com/weftsync/weft/internal/engine/document"
	"github.com/weftsync/weft/internal/engine/enginetest"
	"github.com/weftsync/weft/internal/engine/meta"
	"github.com/weftsync/weft/internal/engine/request"
)

// withoutGaps returns a room without its gaps, of which every replay adds one.
func withoutGaps(s *document.Snapshot) string {
	bare, _ := s.WithExtras([]byte("{}"))
	return string(document.AppendJSON(nil, document.WithRecord(bare, document.RecordOf(s))))
}

func TestRandomScenariosSurviveKills(t *testing.T) {
	for seed := range uint64(12) {
		n, dice := newNode(t), enginetest.Seeded(seed, 20_000)
		n.memory = []int64{0, 1, 8 << 10}[seed%3]
		want := map[string]string{}
		for life := 0; life < 5; life++ {
			must(t, n.tryStart(32<<10))
			var rooms []*liveRoom
			for _, id := range []string{"a", "b", "é/\xff"}[dice.Roll(3):] {
				r := n.room(id)
				if got := withoutGaps(r.snapshot()); want[id] != "" && got != want[id] || r.replayed.Lost != nil {
					t.Fatalf("seed %d, life %d, room %q has lost: %v\n got %s\nwant %s", seed, life, id, r.replayed.Lost, got, want[id])
				}
				rooms = append(rooms, r)
			}
			saving := map[*liveRoom]func(){}
			for step := range 60 {
				r := enginetest.Pick(dice, rooms...)
				apply := func(q request.Request) { r.apply(engine.Event{Kind: engine.Asked, Request: &q}) }
				switch roll := dice.Roll(40); {
				case roll < 8 && saving[r] == nil:
					saving[r] = r.beginSave()
				case roll < 8:
					saving[r]()
					delete(saving, r)
				case roll == 8:
					must(t, n.trim(t.Context(), trimMode(dice.Roll(3))))
				case roll < 13:
					apply(request.Request{Kind: request.AskWrite, Text: []byte(dice.Patches(true)), Key: fmt.Sprint(life, "-", step)})
				case roll == 13:
					apply(request.Request{Kind: request.AskModerate, Measure: &meta.Measure{Subject: "troll", Ban: true}, For: int64(dice.Roll(2))})
				case roll < 16:
					apply(request.Request{Kind: request.AskBan, Client: fmt.Sprint(dice.Roll(3)), For: int64(dice.Roll(2))})
				case roll < 20:
					apply(request.Request{Kind: request.AskCreate, Text: []byte(`{"timestamp":7,"state":{"t/Note":{"x":[1, 2]}}}`)})
				case roll == 20:
					apply(request.Request{Kind: enginetest.Pick(dice, request.AskDelete, request.AskErase)})
					r.apply(engine.Event{Kind: engine.Leave})
				default:
					r.edit(dice.Patches(true))
				}
				want[r.room] = withoutGaps(r.snapshot())
			}
			n.kill()
		}
	}
}

func TestReplayHasAuthorsAndSkipsTimestamps(t *testing.T) {
	n := newNode(t).start()
	n.room("a").add(2).save().add(3)
	n.kill()
	r := n.start().room("a").want(5, nil)
	if c := r.replayed.Changes; len(c) != 3 || c[0].Before != 2 || c[2].Subject != "ada" || c[2].Client != "tab" || c[2].Time != someTime {
		t.Errorf("the changes are %+v", c)
	}
	if got := r.add(1).snapshot().Timestamp(); got < someTime || !n.tails.Whole {
		t.Errorf("the next timestamp is %d; whole: %v", got, n.tails.Whole)
	}
}

func TestKeyedWritesAreLoggedOnce(t *testing.T) {
	n := newNode(t).start()
	r := n.room("a")
	for i := range 200 {
		r.apply(engine.Event{Kind: engine.Asked, Request: &request.Request{Kind: request.AskWrite, Text: []byte(`[{"a/B":{"_exists":true}}]`), Key: fmt.Sprint("key-", i)}})
	}
	if got := strings.Count(n.content("*.wal"), "key-"); got != 200 {
		t.Errorf("200 keys stand %d times in the log", got)
	}
}

func TestLogCutAtEveryByteOpens(t *testing.T) {
	n := newNode(t).start()
	r, path := n.room("a").add(1), n.folder.Name(1)
	ends := []int{len(n.content("*.wal"))}
	for range 3 {
		r.add(1)
		ends = append(ends, len(n.content("*.wal")))
	}
	n.kill()
	whole := n.content("*.wal")
	for length := range len(whole) + 1 {
		notes, _ := slices.BinarySearch(ends, length+1)
		for _, zeros := range []int{0, 4096} {
			must(t, os.WriteFile(path, append([]byte(whole[:length]), make([]byte, zeros)...), 0o600))
			tails, err := Read(t.Context(), NewFolder(n.dir))
			must(t, err)
			got, err := tails.replay(t.Context(), "a", new(document.Snapshot), true)
			if must(t, err); got.Snapshot.Len() != notes || got.Lost != nil || !tails.Whole {
				t.Fatalf("cut at %d: %d notes, want %d; lost: %v; whole: %v", length, got.Snapshot.Len(), notes, got.Lost, tails.Whole)
			}
		}
		if length < ends[1] || testing.Short() && length%16 != 0 {
			continue
		}
		must(t, os.WriteFile(path, []byte(whole[:length]), 0o600))
		n.start().room("a").want(notes, nil).add(1)
		n.kill()
		n.start().room("a").want(notes+1, nil)
		if n.kill(); strings.Contains(n.logged.String(), "torn") || n.content("*aside*") != "" {
			t.Fatalf("cut at %d: the end was not simply cut: %s", length, n.logged)
		}
		numbers, err := n.folder.log.List()
		must(t, err)
		for _, number := range numbers {
			must(t, os.Remove(n.folder.Name(number)))
		}
	}
}

func TestDamageIsQuarantinedAndAffectsNoOtherRoom(t *testing.T) {
	n := newNode(t).start()
	a, b := n.room("a").add(2), n.room("b").add(2)
	from := len(n.content("*.wal"))
	a.add(1)
	to := len(n.content("*.wal"))
	a.add(2)
	b.add(2)
	n.kill()
	whole := n.content("*.wal")
	var damaged []byte
	for at := from; at < to; at++ {
		damaged = []byte(whole)
		damaged[at] ^= 0x41
		if found := scan(damaged, func(record) {}); found.condition != segmentDamaged || found.offset != from || string(intact(damaged, nil)) != whole[:from]+whole[to:] {
			t.Fatalf("damage at %d is found as %+v", at, found)
		}
	}
	must(t, os.WriteFile(n.folder.Name(1), damaged, 0o600))
	n.start().room("b").want(4, nil)
	a = n.room("a").want(2, errHole).add(1)
	n.wantLogged("is damaged", fmt.Sprint("at=", from), n.folder.Name(-1), "room=a")
	if kept, _ := os.ReadFile(n.folder.Name(-1)); !bytes.Equal(kept, damaged) || n.tails.Whole || strings.Contains(n.logged.String(), "words") {
		t.Errorf("kept %d of %d bytes; whole: %v; said: %s", len(kept), len(damaged), n.tails.Whole, n.logged)
	}
	n.kill()
	n.start().room("a").want(3, nil).save()
	must(t, n.Purge(t.Context(), a.room))
	if all := n.content("*"); strings.Contains(all, "words of a") || !strings.Contains(n.content("*aside*"), "words of b") {
		t.Errorf("after the purge of a, the folder has %q", all)
	}
	n.kill()
	n.start().room("b").want(4, nil)
}

func TestFileThatWasPutBackIsNotReplayedOnto(t *testing.T) {
	other := func(timestamp int) func(string) string {
		return func(string) string {
			return fmt.Sprintf(`{"timestamp":%d,"state":{"other/Note":{"_exists":true}}}`, timestamp)
		}
	}
	for name, put := range map[string]func(backup string) string{
		"an earlier checkpoint":      func(backup string) string { return backup },
		"the checkpoint's timestamp": other(3),
		"a timestamp in the tail":    other(4),
		"a later timestamp":          other(40),
	} {
		t.Run(name, func(t *testing.T) {
			n := newNode(t).start()
			n.room("b").add(1) // keeps the segment
			r := n.room("a").add(1).save()
			backup := n.files["a"]
			r.add(2).save().add(2)
			n.kill()
			n.files["a"] = put(backup)
			n.start().room("a").want(1, errOtherRoom).add(1)
			if got := strings.Count(n.content("*aside*"), "words of a"); got != 2 {
				t.Errorf("%d changes are kept aside, want 2", got)
			}
			n.kill()
			n.start().room("a").want(2, nil)
		})
	}
}

func TestLaterFormatIsRefused(t *testing.T) {
	n := newNode(t)
	must(t, os.WriteFile(NewFolder(n.dir).Name(1), appendRecord(nil, 9, 1, "a", nil), 0o600))
	if err := n.tryStart(0); !errors.Is(err, ErrUnfit) || !strings.Contains(err.Error(), "later release") {
		t.Errorf("got %v", err)
	}
}

func TestReplayKeepsABanThatTheLogDoesNotKnow(t *testing.T) {
	for _, record := range []string{`{"bans":[{"clientId":"vandal","until":1}]}`, `{"subjects":[{"subject":"vandal","ban":true,"until":1}]}`} {
		n := newNode(t).start()
		n.room("a").add(1).save()
		n.room("a").add(1)
		n.kill()
		n.files["a"] = strings.TrimSuffix(n.files["a"], "}") + `,"record":` + record + "}"
		if bans := document.MeasuresOf(n.start().room("a").want(2, nil).snapshot()); len(bans) != 1 {
			t.Errorf("the bans are %v", bans)
		}
	}
}

func TestDamagedCheckpointAndASecondKill(t *testing.T) {
	n := newNode(t).start()
	n.room("a").add(3)
	n.kill()
	must(t, os.WriteFile(n.folder.Name(1), []byte("?"+n.content("*.wal")[1:]), 0o600))
	n.start().kill()
	n.start().room("a").want(3, nil)
}
