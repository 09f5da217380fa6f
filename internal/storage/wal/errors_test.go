package wal

import (
	"bytes"
	"errors"
	"fmt"
	"hash/crc32"
	"os"
	"strings"
	"testing"

	"github.com/weftsync/weft/internal/engine/document"
)

const secret = "a user's words"

func TestDamageIsReportedWithItsPlaceAndNoContent(t *testing.T) {
	valid := appendRecord(nil, kindEntry, 1, "a", []byte(secret))
	flipped := bytes.Clone(valid)
	flipped[len(flipped)-1] ^= 1
	for want, invalid := range map[string][]byte{
		fmt.Sprintf("a record of %d bytes has the checksum %08x, and its header says %08x",
			len(valid), crc32.Checksum(flipped[headerLen:], castagnoli), storedChecksum(valid)): flipped,
		fmt.Sprintf("no record begins there, and %d bytes are left", len(secret)): []byte(secret),
		"a record's header needs 12 bytes, and 5 are left":                        []byte("words"),
	} {
		folder := NewFolder(t.TempDir())
		must(t, os.WriteFile(folder.Name(1), append(bytes.Clone(valid), invalid...), 0o600))
		tails, err := Read(t.Context(), folder)
		must(t, err)
		want = fmt.Sprintf("at byte %d of %s (%s)", len(valid), folder.Name(1), want)
		if got := fmt.Sprint(tails.Damage()); !strings.Contains(got, want) || strings.Contains(got, "words") {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

func TestEntryThatIsNotReplayedIsNamedWithoutItsContent(t *testing.T) {
	change := func(before int64, patches string) []byte {
		e := entry{before: before, after: before + 1, changes: []document.Change{{Before: before, Timestamp: before + 1, Patches: []byte(patches)}}}
		return e.appendTo(nil)
	}
	first := appendRecord(nil, kindEntry, 1, "a", change(0, `[{"n/Note":{"_exists":true}}]`))
	unparsable := change(1, secret)
	for _, c := range []struct {
		body   []byte
		lost   error
		detail string
	}{
		{unparsable, errBadChange, "at timestamp 1"},
		{unparsable[:len(unparsable)-1], errHole, fmt.Sprintf("the change at byte 7 of its body of %d bytes", len(unparsable)-1)},
	} {
		second := appendRecord(nil, kindEntry, 2, "a", c.body)
		folder := NewFolder(t.TempDir())
		must(t, os.WriteFile(folder.Name(1), append(bytes.Clone(first), second...), 0o600))
		tails, err := Read(t.Context(), folder)
		must(t, err)
		r, err := tails.replay(t.Context(), "a", nil, false)
		must(t, err)
		place := fmt.Sprintf("record 2 (%d bytes, checksum %08x)", len(second), storedChecksum(second))
		got := fmt.Sprint(r.Lost)
		if !errors.Is(r.Lost, c.lost) || !strings.Contains(got, place) || !strings.Contains(got, c.detail) || strings.Contains(got, "words") {
			t.Errorf("got %s, want %v with %s and %s", got, c.lost, place, c.detail)
		}
		if r.Snapshot.Len() != 1 {
			t.Errorf("the entry before it is not replayed: the room has %d components", r.Snapshot.Len())
		}
	}
}
