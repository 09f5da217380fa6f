package room

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"
)

const (
	// savePace is the approximate limit on bytes saved per second for one room, so that a
	// constantly changing room does not monopolize the disk.
	savePace = 32 << 20
	// largeSave is the size in bytes at which a save must leave a slot free for smaller ones.
	largeSave = 1 << 20
	// saveCosts is a fixed overhead in bytes charged to every save. Without it, a slightly larger
	// room would wait behind thousands of empty ones.
	saveCosts = 64 << 10
)

// saveTime returns how long a room's size may delay its save.
func saveTime(size int) time.Duration {
	return time.Duration(float64(size) / savePace * float64(time.Second))
}

// saveSlots limits concurrent saves. Saves start in the order they would finish if all progressed
// at the same rate, so small rooms go first but none starves.
type saveSlots struct {
	most int

	mu          sync.Mutex
	busy, large int         // running saves, and how many of them are large
	waiting     []*saveTurn // in start order
	pace        int         // virtual time: bytes saved for a room that had been waiting all along
}

type saveTurn struct {
	size int
	done int           // value of pace at which it would finish
	let  chan struct{} // closed when the save may start
}

// take waits for a slot. The caller must release it with free.
func (s *saveSlots) take(ctx context.Context, size int) (free func(), err error) {
	w := &saveTurn{size: size, let: make(chan struct{})}
	free = func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.countLocked(w, -1)
		s.letLocked()
	}
	s.mu.Lock()
	w.done = s.pace + size + saveCosts
	at, _ := slices.BinarySearchFunc(s.waiting, w.done+1, func(x *saveTurn, done int) int { return cmp.Compare(x.done, done) })
	s.waiting = slices.Insert(s.waiting, at, w)
	s.letLocked()
	s.mu.Unlock()
	select {
	case <-w.let:
		return free, nil
	case <-ctx.Done():
	}
	s.mu.Lock()
	i := slices.Index(s.waiting, w)
	if i >= 0 {
		s.waiting = slices.Delete(s.waiting, i, i+1)
	}
	s.mu.Unlock()
	if i < 0 { // the slot was granted concurrently
		free()
	}
	return nil, ctx.Err()
}

func (s *saveSlots) letLocked() {
	for i := 0; i < len(s.waiting) && s.busy < s.most; {
		w := s.waiting[i]
		if w.size >= largeSave && s.large > 0 && s.large+1 == s.most {
			i++
			continue
		}
		s.pace += max(1, (w.size+saveCosts)/len(s.waiting))
		s.waiting = slices.Delete(s.waiting, i, i+1)
		s.countLocked(w, 1)
		close(w.let)
	}
}

func (s *saveSlots) countLocked(w *saveTurn, by int) {
	s.busy += by
	if w.size >= largeSave {
		s.large += by
	}
}
