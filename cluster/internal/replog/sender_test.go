package replog

import (
	"slices"
	"testing"

	"github.com/weftsync/weft/room"
)

// Urgent items overtake waiting items, but not batches that may already be in the log.
func TestUrgentItemsOvertake(t *testing.T) {
	s := NewSender("edge", room.Limits{})
	add := func(name string, urgent bool) { s.Add(Item{Kind: ItemRequest, Room: name, Urgent: urgent}) }
	taken := func(b *Batch) (rooms []string) {
		if b == nil {
			return nil
		}
		for i := range b.Items {
			rooms = append(rooms, b.Items[i].Room)
		}
		return rooms
	}
	want := func(what string, b *Batch, number uint64, rooms ...string) {
		t.Helper()
		if !slices.Equal(taken(b), rooms) || b != nil && b.Number != number {
			t.Fatalf("%s: %q in %+v, want %q in batch %d", what, taken(b), b, rooms, number)
		}
	}

	add("refused", false)
	want("while there is space", s.Take(maxBatch, true), 1, "refused")
	s.Unknown()
	add("edit 1", false)
	want("nothing is urgent", s.TakeUrgent(), 0)

	add("delete", true)
	add("edit 2", false)
	for range 2 { // the first time its outcome is not known
		b := s.TakeUrgent()
		want("what has a number", b, 1, "refused")
		want("one is under way", s.TakeUrgent(), 0)
		s.Unknown()
	}
	b := s.TakeUrgent()
	want("what has a number", b, 1, "refused")
	s.Appended(b)
	b = s.TakeUrgent()
	want("what is urgent", b, 2, "delete")
	s.Appended(b)
	want("nothing is urgent any more", s.TakeUrgent(), 0)
	want("there is space again", s.Take(maxBatch, true), 3, "edit 1", "edit 2")
}
