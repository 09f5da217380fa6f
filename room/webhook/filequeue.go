package webhook

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strconv"
	"sync"

	"github.com/weftsync/weft/internal/flow"
)

// Serve implements [Queue].
func (q *File) Serve(_ context.Context, endpoints []string) (map[string]Cursor, error) {
	numbers, err := q.ledger.serve(endpoints)
	places := map[string]Cursor{}
	for name, n := range numbers {
		places[name] = cursorOf(n)
	}
	return places, err
}

func cursorOf(n int64) Cursor { return Cursor(strconv.FormatInt(n, 10)) }

func (c Cursor) number() int64 {
	n, _ := strconv.ParseInt(string(c), 10, 64) // 0 for the beginning
	return n
}

// Advance implements [Queue].
func (q *File) Advance(_ context.Context, endpoint string, upto Cursor) error {
	return q.ledger.advance(endpoint, upto.number())
}

// Park implements [Queue].
func (q *File) Park(_ context.Context, endpoint string, p Parked) error {
	return q.ledger.note(entry{Endpoint: endpoint, Parked: &p})
}

// Parked implements [Queue].
func (q *File) Parked(_ context.Context, endpoint string, s State, n int) ([]Parked, int, error) {
	list, all := q.ledger.parked(endpoint, s, n)
	return list, all, nil
}

// SwitchOff implements [Queue].
func (q *File) SwitchOff(_ context.Context, endpoint, settings string) error {
	return q.ledger.note(entry{Endpoint: endpoint, Off: &settings})
}

// Off implements [Queue].
func (q *File) Off(context.Context) (map[string]string, error) { return q.ledger.off(), nil }

// Wake implements [Queue].
func (q *File) Wake(context.Context) error {
	flow.Wake(q.woken)
	return nil
}

var readers = sync.Pool{New: func() any { return bufio.NewReaderSize(nil, 64<<10) }}

// Read implements [Queue].
func (q *File) Read(_ context.Context, after Cursor, n int) (events []Queued, more int, err error) {
	last := after.number()
	q.mu.Lock()
	next, size := q.next, q.size
	if last = max(last, q.firsts[0]-1); last+1 >= next {
		q.mu.Unlock()
		return nil, 0, nil
	}
	i, exact := slices.BinarySearch(q.firsts, last+1)
	if !exact {
		i--
	}
	at, known := q.positions[last]
	if !known || !slices.Contains(q.firsts, at.first) {
		at = position{first: q.firsts[i]}
	}
	delete(q.positions, last)
	following := int64(0) // the next file, if any
	if j := slices.Index(q.firsts, at.first); j+1 < len(q.firsts) {
		following, size = q.firsts[j+1], 1<<62
	}
	q.mu.Unlock()

	file, err := os.Open(q.path(at.first))
	if err != nil {
		return nil, 0, err
	}
	defer file.Close() //nolint:errcheck // it was only read
	r := readers.Get().(*bufio.Reader)
	defer readers.Put(r)
	r.Reset(io.NewSectionReader(file, at.offset, size-at.offset))
	for len(events) < n {
		text, err := r.ReadBytes('\n')
		if errors.Is(err, io.EOF) {
			if following != 0 {
				at = position{first: following}
			}
			break
		}
		if err != nil {
			return nil, 0, err
		}
		at.offset += int64(len(text))
		var l line
		if err := json.Unmarshal(bytes.TrimSpace(text), &l); err != nil {
			return nil, 0, fmt.Errorf("%s has an invalid line: %w", file.Name(), err)
		}
		if l.Event != nil && l.Number > last {
			last = l.Number
			events = append(events, Queued{*l.Event, cursorOf(last)})
		}
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	if len(q.positions) > maxPositions {
		clear(q.positions)
	}
	q.positions[last] = at
	if len(events) == 0 && following != 0 && q.next > following {
		q.mu.Unlock() // the rest of that file had no events
		events, more, err = q.Read(context.Background(), cursorOf(last), n)
		q.mu.Lock()
		return events, more, err
	}
	return events, int(q.next - 1 - last), nil
}

// maxPositions limits the cached read positions. On a miss, Read scans the file.
const maxPositions = 1000
