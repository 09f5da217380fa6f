package webhook

import (
	"bufio"
	"cmp"
	"encoding/json"
	"errors"
	"io"
	"os"
	"slices"
	"sync"

	"github.com/weftsync/weft/internal/storage/osfile"
)

// ledger is a file that records each endpoint's position and parked events. Every change appends a
// line, and the file is compacted when it gets large.
type ledger struct {
	path string

	mu            sync.Mutex
	endpoints     map[string]*account
	file          osfile.Log
	compactedSize int64 // size after the last compaction
}

// account is an endpoint's state in a ledger.
type account struct {
	Done   int64              `json:"done"` // number of the last event it is done with
	Parked map[string]*Parked `json:"parked,omitempty"`
	Off    string             `json:"off,omitempty"` // see [Queue.SwitchOff]
}

// entry is a line of the ledger. The first line holds all endpoints.
type entry struct {
	Endpoint  string              `json:"endpoint,omitempty"`
	Done      int64               `json:"done,omitempty"`
	Parked    *Parked             `json:"parked,omitempty"`
	Off       *string             `json:"off,omitempty"`
	Endpoints map[string]*account `json:"endpoints,omitempty"`
}

// growth is how far a ledger may grow beyond twice its compacted size before it is compacted again.
const growth = 4 << 20

func openLedger(path string) (*ledger, error) {
	l := &ledger{path: path, endpoints: map[string]*account{}}
	if err := l.restore(); err != nil {
		return nil, err
	}
	return l, l.compactLocked()
}

func (l *ledger) restore() error {
	file, err := os.Open(l.path)
	if errors.Is(err, os.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	defer file.Close() //nolint:errcheck // it was only read
	r := bufio.NewReaderSize(file, 64<<10)
	for {
		text, err := r.ReadBytes('\n')
		var e entry
		if errors.Is(err, io.EOF) || err == nil && json.Unmarshal(text, &e) != nil {
			return nil // the rest was cut off by a power failure
		}
		if err != nil {
			return err
		}
		l.apply(&e)
	}
}

// limit caps every position at the last event in the queue. After a power failure, the queue may
// end before events that were already delivered.
func (l *ledger) limit(last int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, a := range l.endpoints {
		a.Done = min(a.Done, last)
	}
}

func (l *ledger) apply(e *entry) {
	if e.Endpoint == "" {
		if e.Endpoints != nil {
			l.endpoints = e.Endpoints
		}
		return
	}
	a := l.endpoints[e.Endpoint]
	if a == nil {
		a = &account{}
		l.endpoints[e.Endpoint] = a
	}
	a.Done = max(a.Done, e.Done)
	if e.Off != nil {
		a.Off = *e.Off
	}
	switch {
	case e.Parked == nil:
	case e.Parked.State == Settled:
		delete(a.Parked, e.Parked.Event.ID())
	default:
		if a.Parked == nil {
			a.Parked = map[string]*Parked{}
		}
		a.Parked[e.Parked.Event.ID()] = e.Parked
	}
}

// compactLocked compacts the ledger into one line.
func (l *ledger) compactLocked() error {
	text, err := json.Marshal(entry{Endpoints: l.endpoints})
	if err != nil {
		return err
	}
	if err := l.file.Restart(l.path, append(text, '\n')); err != nil {
		return err
	}
	l.compactedSize = l.file.Size()
	return nil
}

// compactIfLarge compacts the ledger if it has grown too large.
func (l *ledger) compactIfLarge() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.file.Size() > 2*l.compactedSize+growth {
		return l.compactLocked()
	}
	return nil
}

// note appends an entry and applies it only if the write succeeds.
func (l *ledger) note(e entry) error {
	text, err := json.Marshal(e)
	if err != nil {
		return err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if err := l.file.Append(append(text, '\n')); err != nil {
		return err
	}
	l.apply(&e)
	return nil
}

func (l *ledger) advance(endpoint string, done int64) error {
	return l.note(entry{Endpoint: endpoint, Done: done})
}

// serve keeps only the accounts of the named endpoints, creating any that are new, and returns
// their positions.
func (l *ledger) serve(names []string) (map[string]int64, error) {
	lowest, _ := l.minDone()
	l.mu.Lock()
	defer l.mu.Unlock()
	kept, done := map[string]*account{}, map[string]int64{}
	for _, name := range names {
		if kept[name] = l.endpoints[name]; kept[name] == nil {
			kept[name] = &account{Done: lowest}
		}
		done[name] = kept[name].Done
	}
	l.endpoints = kept
	return done, l.compactLocked()
}

// minDone returns the last event that all endpoints are done with. If there are no endpoints, it returns
// 0 and false.
func (l *ledger) minDone() (n int64, some bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, a := range l.endpoints {
		if !some || a.Done < n {
			n, some = a.Done, true
		}
	}
	return n, some
}

func (l *ledger) parked(endpoint string, s State, n int) (list []Parked, all int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if a := l.endpoints[endpoint]; a != nil {
		for _, p := range a.Parked {
			if p.State == s {
				list = append(list, *p)
			}
		}
	}
	slices.SortFunc(list, func(a, b Parked) int {
		return cmp.Or(a.Next.Compare(b.Next), cmp.Compare(a.Event.Sequence, b.Event.Sequence))
	})
	return list[:min(n, len(list))], len(list)
}

func (l *ledger) off() map[string]string {
	l.mu.Lock()
	defer l.mu.Unlock()
	off := map[string]string{}
	for name, a := range l.endpoints {
		if a.Off != "" {
			off[name] = a.Off
		}
	}
	return off
}

func (l *ledger) close() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.file.Close()
}
