package replog

type lineName struct{ room, client, session string }

// lineOf names an item's line. A client's sessions share one, or the edits left over from before a
// reconnect would overwrite those made after it. Items without a client have one line per session,
// or one per room if they have no session either.
func lineOf(it *Item) lineName {
	if it.Client != "" {
		return lineName{room: it.Room, client: it.Client}
	}
	if it.isWithdrawal() { // it must not overtake its question
		return lineName{room: it.Room}
	}
	return lineName{room: it.Room, session: it.Session}
}

// smallItem is the size in bytes of an ordinary edit, at most. A client that has been quiet may send
// that much ahead of all others.
const smallItem = 1 << 10

// lineUp moves all waiting items to their lines.
func (s *Sender) lineUp() {
	for _, it := range s.Waiting {
		s.lines.Push(lineOf(&it), it.logged(), it)
	}
	s.Waiting = nil
}

// takeFairly takes up to most bytes of items from the lines. If long is set, it also takes one larger
// item when its turn comes. An item whose text is beside the log is returned alone. The result is
// empty if no item is short enough.
func (s *Sender) takeFairly(most int, long bool) (batch []Item) {
	size, full := 0, false
	fits := func(it Item) bool {
		n := it.logged()
		full = full || isBeside(it) && len(batch) > 0 // it opens the next batch
		return !full && (size+n <= most || long && (len(batch) == 0 || n > most && size+n <= maxBatch))
	}
	for !full {
		it, ok := s.lines.Pop(fits)
		if !ok {
			break
		}
		batch, size = append(batch, it), size+it.logged()
		// The last few bytes are not worth a search through all lines.
		full = isBeside(it) || most-size < min(it.logged(), smallItem)
	}
	return batch
}
