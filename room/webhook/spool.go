package webhook

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"maps"
	"os"
	"path/filepath"
	"slices"

	"github.com/weftsync/weft/internal/storage/osfile"
)

// Spool carries the backlog of a [File] to the next process, which may have another folder. Weft's archive has one. A
// backlog is a series of parts under one name. A call that fails may be repeated.
type Spool interface {
	// NewName returns a name for a backlog.
	NewName() string
	// Put stores a part, and does not keep the slice.
	Put(ctx context.Context, name string, number int, part []byte) error
	// Withdraw deletes a backlog, and reports whether Take has passed all of it on.
	Withdraw(ctx context.Context, name string) (taken bool, err error)
	// Take passes every part to use, oldest first, and deletes it unless use fails.
	Take(ctx context.Context, use func(part []byte) error) error
}

// spooled is a line of a part. It has either an event, or an endpoint with its fingerprint or one of its parked events.
type spooled struct {
	Endpoint string  `json:"endpoint,omitempty"`
	Off      string  `json:"off,omitempty"`
	Parked   *Parked `json:"parked,omitempty"`

	Event *Event   `json:"event,omitempty"`
	Done  []string `json:"done,omitempty"` // the endpoints that are done with the event
}

// spoolNote is a file in the queue's folder, which says that a spool has a copy of the backlog.
type spoolNote struct {
	Name string `json:"name"`
	Next int64  `json:"next,omitempty"` // the number of the queue's next event; 0 until the copy is complete
}

// partSize is the size at which a part ends. It is well below maxUnwritten.
const partSize = 1 << 20

func (q *File) notePath() string { return filepath.Join(q.dir, "spooled.json") }

// writeNote ignores a failure, after which events may only arrive twice.
func (q *File) writeNote(note spoolNote) {
	text, _ := json.Marshal(note) // encoding a string and a number cannot fail
	_ = osfile.ReplaceLog(q.notePath(), text)
}

// Deposit copies the backlog to a spool, if there is any. Call it when nothing appends or delivers any more. The folder
// keeps its events, for a process that does not find the spool.
func (q *File) Deposit(ctx context.Context, to Spool) error {
	accounts := q.ledger.accounts()
	if q.Empty() && len(accounts) > 0 && !slices.ContainsFunc(slices.Collect(maps.Values(accounts)), account.hasState) {
		return nil
	}
	w := partWriter{to: to, name: to.NewName()}
	q.writeNote(spoolNote{Name: w.name})
	for name, a := range accounts {
		w.add(ctx, spooled{Endpoint: name, Off: a.Off})
		for _, p := range a.Parked {
			w.add(ctx, spooled{Endpoint: name, Parked: p})
		}
	}
	err := q.eachUndelivered(ctx, func(number int64, e *Event) error {
		l := spooled{Event: e}
		for name, a := range accounts {
			if a.Done >= number {
				l.Done = append(l.Done, name)
			}
		}
		w.add(ctx, l)
		return w.err
	})
	w.flush(ctx)
	if err != nil {
		return err
	}
	if w.err == nil {
		q.writeNote(spoolNote{Name: w.name, Next: q.nextNumber()})
	}
	return w.err
}

func (q *File) nextNumber() int64 {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.next
}

// eachUndelivered visits the events that an endpoint still needs, including those that a failing disk has not taken.
func (q *File) eachUndelivered(ctx context.Context, visit func(number int64, e *Event) error) error {
	q.write()
	q.mu.Lock()
	unwritten := q.unwritten
	q.mu.Unlock()
	last, _ := q.ledger.minDone()
	for {
		events, _, err := q.Read(ctx, cursorOf(last), readBatchSize)
		if err != nil {
			return err
		}
		if len(events) == 0 {
			break
		}
		for i := range events {
			last = events[i].Cursor.number()
			if err := visit(last, &events[i].Event); err != nil {
				return err
			}
		}
	}
	for text := range bytes.Lines(unwritten) {
		var l line
		if json.Unmarshal(text, &l) != nil || l.Number <= last {
			continue
		}
		if err := visit(l.Number, l.Event); err != nil {
			return err
		}
	}
	return nil
}

// partWriter collects lines into parts. After an error it stores no more.
type partWriter struct {
	to     Spool
	name   string
	number int
	part   bytes.Buffer
	err    error
}

func (w *partWriter) add(ctx context.Context, l spooled) {
	if w.err == nil {
		w.err = json.NewEncoder(&w.part).Encode(l)
	}
	if w.part.Len() >= partSize {
		w.flush(ctx)
	}
}

func (w *partWriter) flush(ctx context.Context) {
	if w.err == nil && w.part.Len() > 0 {
		w.err = w.to.Put(ctx, w.name, w.number, w.part.Bytes())
	}
	w.number++
	w.part.Reset()
}

// Collect moves the backlogs in a spool to the end of the queue. Nothing may deliver while it adds a part. An error is
// the spool's, and the call may then be repeated.
func (q *File) Collect(ctx context.Context, from Spool) error {
	if err := q.withdraw(ctx, from); err != nil {
		return err
	}
	var diskErr error
	err := from.Take(ctx, func(part []byte) error {
		diskErr = q.adopt(part)
		return diskErr
	})
	if diskErr != nil {
		q.log.Error("undelivered webhooks stay in the archive, because the queue cannot be written", "folder", q.dir, "error", diskErr)
		return nil
	}
	return err
}

// withdraw leaves only one of the two copies that [File.Deposit] has made in this folder's last process: the folder's,
// unless another process has taken the spool's.
func (q *File) withdraw(ctx context.Context, from Spool) error {
	var note spoolNote
	if text, err := os.ReadFile(q.notePath()); err != nil || json.Unmarshal(text, &note) != nil {
		return nil //nolint:nilerr // there is no copy
	}
	taken, err := from.Withdraw(ctx, note.Name)
	if err != nil {
		return err
	}
	if taken && note.Next == q.nextNumber() {
		_ = q.ledger.settleAll(note.Next - 1) // after a failure, events may only arrive twice
	}
	_ = os.Remove(q.notePath()) // a note that stays does no harm
	return nil
}

// adopt durably adds a part to the queue. Its events keep their sequences, and so their ids.
func (q *File) adopt(part []byte) error {
	var endpoints, events []spooled
	for text := range bytes.Lines(part) {
		var l spooled
		switch {
		case json.Unmarshal(text, &l) != nil:
			q.drop(1)
		case l.Event != nil:
			events = append(events, l)
		default:
			endpoints = append(endpoints, l)
		}
	}
	if q.isFailing() { // an earlier attempt may have left the part in memory
		return errDiskFails
	}
	q.mu.Lock()
	first := q.next
	for _, e := range events {
		l := line{Number: q.next, Event: e.Event}
		q.apply(&l)
		q.putLocked(&l)
	}
	q.mu.Unlock()
	if err := q.sync(); err != nil {
		return err
	}
	if q.isFailing() {
		return errDiskFails
	}
	if err := q.ledger.adopt(endpoints, first, events); err != nil {
		return err
	}
	return q.trim() // it also syncs the ledger
}

var errDiskFails = errors.New("the disk takes no events")

func (q *File) isFailing() bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.failing
}

// hasState reports whether the account has more than a position.
func (a account) hasState() bool { return a.Off != "" || len(a.Parked) > 0 }

// accounts returns a copy of every endpoint's state.
func (l *ledger) accounts() map[string]account {
	l.mu.Lock()
	defer l.mu.Unlock()
	all := map[string]account{}
	for name, a := range l.endpoints {
		all[name] = account{Done: a.Done, Parked: maps.Clone(a.Parked), Off: a.Off}
	}
	return all
}

// settleAll makes every endpoint done with the events up to last, and with its parked events.
func (l *ledger) settleAll(last int64) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, a := range l.endpoints {
		a.Done, a.Parked = last, nil
	}
	return l.compactLocked()
}

// adopt records the endpoints of a part, and moves them past those of its events that they are done with. first is the
// number of its first event. An endpoint that still needs earlier events of the queue gets those of the part again.
func (l *ledger) adopt(endpoints []spooled, first int64, events []spooled) error {
	lowest, _ := l.minDone()
	for _, s := range endpoints {
		e := entry{Endpoint: s.Endpoint, Done: lowest, Parked: s.Parked}
		if s.Parked == nil {
			e.Off = &s.Off
		}
		if err := l.note(e); err != nil {
			return err
		}
	}
	for name, a := range l.accounts() {
		done := 0
		for a.Done == first-1 && done < len(events) && slices.Contains(events[done].Done, name) {
			done++
		}
		if err := l.advance(name, a.Done+int64(done)); err != nil {
			return err
		}
	}
	return nil
}
