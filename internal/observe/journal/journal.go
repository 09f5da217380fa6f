// Package journal keeps a day of notable node events for operators: nodes joining and leaving,
// ownership changes, refusals, closes and failures. It holds no document content and no tokens.
package journal

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/weftsync/weft/internal/text/shorttext"
)

// Kind is what an event is about.
type Kind string

// The kinds of events. An entry's Cause gives the detail.
const (
	Node      Kind = "node"      // a node joined, left, died or received a command
	Ownership Kind = "ownership" // partitions changed owner
	Refused   Kind = "refused"   // a connection was refused
	Closed    Kind = "closed"    // sockets were closed
	Limited   Kind = "limited"   // a limit was hit
	Save      Kind = "save"      // a save was slow or failed
	Rule      Kind = "rule"      // a write broke a rule
	LeftOut   Kind = "left_out"  // events that were only counted
)

// The causes of the events about Redis, which a cluster's health is derived from.
const (
	LostRedis       = "lost Redis"                            // of kind Node: its lease has lapsed because Redis kept failing
	RoomRestored    = "room written back to Redis"            // of kind Node, counted per room
	RedisEmptied    = "restored after Redis was emptied"      // of kind Ownership
	RedisRolledBack = "restored after Redis lost some writes" // of kind Ownership
)

// Entry is a notable event. Repeats are merged into one entry with a count.
type Entry struct {
	// ID increases with time. A reader resumes by passing the last ID it saw.
	ID    string    `json:"id"`
	Time  time.Time `json:"time"` // of the first occurrence
	Node  string    `json:"node"` // where it happened
	Kind  Kind      `json:"kind"`
	Cause string    `json:"cause"`
	Count int       `json:"count"`
	// Description explains a Cause that is a metric label, for people. Its wording may change.
	Description string `json:"description,omitempty"`
	// Subject is the node or room concerned, if any. If there were several, it is the last.
	Subject string `json:"subject,omitempty"`
	// Author and Component are those of a write that broke a rule. If there were several, it is the last.
	Author    string `json:"author,omitempty"`
	Component string `json:"component,omitempty"`
	// Partitions lists the partitions that changed owner.
	Partitions []int `json:"partitions,omitempty"`
	// Seconds is the duration of the longest occurrence.
	Seconds float64 `json:"seconds,omitempty"`
}

// Room returns the room concerned (the last, if there were several), or "" if there is none.
func (e *Entry) Room() string {
	if e.Kind == Refused || e.Kind == Save || e.Kind == Rule {
		return e.Subject
	}
	return ""
}

const (
	// Kept is how long events are retained, and Most is the maximum number retained.
	Kept = 24 * time.Hour
	Most = 5000
	// mergeWindow is the initial window in which repeats are merged into one event. While they continue,
	// the window doubles with each event, up to maxMergeWindow.
	mergeWindow    = time.Second
	maxMergeWindow = 10 * time.Minute
	// maxRetryPause is how long a refusal still counts as repeating. A refused tab tries again, at one node after another.
	maxRetryPause = 2 * time.Minute
	// maxCauses limits the distinct causes counted at once, and maxPartitions the partitions listed
	// in an event.
	maxCauses     = 100
	maxPartitions = 1000
	maxSubject    = 200
)

// Journal records a node's events. A nil *Journal discards them. It is safe for concurrent use.
type Journal struct {
	node string

	mu     sync.Mutex
	counts map[string]*count
	next   time.Time // when to next check for due counts
	events []Entry
	last   int64 // ms of the last id
	serial int
}

// maxNamed is the number of distinct causes up to which a broken rule is counted per room and author.
const maxNamed = maxCauses / 4

// count accumulates repeats of an event.
type count struct {
	event  Entry // pending if its Count is not 0
	due    time.Time
	window time.Duration
}

// New returns the journal of a node.
func New(node string) *Journal { return &Journal{node: node, counts: map[string]*count{}} }

// Note records an event and sets its ID, Time and Node. A Count of 0 means 1.
func (j *Journal) Note(e Entry) {
	if j == nil {
		return
	}
	now := time.Now()
	e.Count = max(e.Count, 1)
	for _, text := range []*string{&e.Subject, &e.Author, &e.Component} {
		*text = shorttext.Truncate(*text, maxSubject)
	}
	j.mu.Lock()
	defer j.mu.Unlock()
	j.emitDueLocked(now)
	key := string(e.Kind) + " " + e.Cause
	if e.Kind == Node {
		key += " " + e.Subject
	}
	if named := key + "\x00" + e.Subject + "\x00" + e.Author; e.Kind == Rule && (j.counts[named] != nil || len(j.counts) < maxNamed) {
		key = named
	} else if e.Kind == Rule { // otherwise the last author would be blamed for all
		e.Subject, e.Author = "", ""
	}
	c := j.counts[key]
	if c == nil && len(j.counts) >= maxCauses {
		key, e = string(LeftOut), Entry{Kind: LeftOut, Count: e.Count}
		c = j.counts[key]
	}
	if c == nil {
		c = &count{due: now.Add(mergeWindow), window: mergeWindow}
		j.counts[key] = c
	}
	if c.event.Count == 0 {
		e.Time, e.Node = now.UTC(), j.node
		e.Partitions = slices.Clone(e.Partitions)
		c.event = e
		j.next = minTime(j.next, c.due)
		return
	}
	c.event.Count += e.Count
	c.event.Subject = cmp.Or(e.Subject, c.event.Subject)
	c.event.Author, c.event.Component = e.Author, e.Component
	c.event.Seconds = max(e.Seconds, c.event.Seconds)
	if len(c.event.Partitions) < maxPartitions {
		c.event.Partitions = append(c.event.Partitions, e.Partitions...)
	}
}

func minTime(a, b time.Time) time.Time {
	if b.Before(a) {
		return b
	}
	return a
}

// emitDueLocked turns the counts that are due into events.
func (j *Journal) emitDueLocked(now time.Time) {
	if now.Before(j.next) {
		return
	}
	j.next = now.Add(mergeWindow)
	var due []Entry
	for key, c := range j.counts {
		switch {
		case now.Before(c.due):
		case c.event.Count > 0:
			due = append(due, c.event)
			c.event = Entry{Kind: c.event.Kind}
			c.window = min(2*c.window, maxMergeWindow)
			c.due = now.Add(c.window)
		case c.event.Kind == Refused && now.Sub(c.due) < maxRetryPause:
		default:
			delete(j.counts, key) // no more repeats
		}
	}
	slices.SortFunc(due, func(a, b Entry) int { return a.Time.Compare(b.Time) })
	for _, e := range due {
		j.addLocked(now, e)
	}
}

// addLocked assigns an id to e and appends it, dropping old events if the journal is full.
func (j *Journal) addLocked(now time.Time, e Entry) {
	if ms := now.UnixMilli(); ms > j.last {
		j.last, j.serial = ms, 0
	}
	e.ID = fmt.Sprintf("%013d-%04d", j.last, j.serial)
	j.serial++
	j.events = append(j.events, e)
	if len(j.events) > Most {
		dropped := Expendable(j.events)
		j.events = slices.DeleteFunc(j.events, func(e Entry) bool {
			_, found := slices.BinarySearch(dropped, e.ID)
			return found
		})
	}
}

// Expendable returns the sorted ids of the events that leave a journal with more than [Most] events, given oldest first.
// The events of nodes and partitions keep up to half of it, however many others follow.
func Expendable(events []Entry) (ids []string) {
	isOfNodes := func(e Entry) bool { return e.Kind == Node || e.Kind == Ownership }
	ofNodes := 0
	for _, e := range events {
		if isOfNodes(e) {
			ofNodes++
		}
	}
	for _, e := range events {
		if len(events)-len(ids) <= Most-Most/10 {
			break
		}
		if isOfNodes(e) {
			if ofNodes <= Most/2 {
				continue
			}
			ofNodes--
		}
		ids = append(ids, e.ID)
	}
	slices.Sort(ids)
	return ids
}

// Take removes and returns the events that are due, for a caller that stores them elsewhere. If
// atEnd is set, it takes all events.
func (j *Journal) Take(atEnd bool) []Entry {
	j.mu.Lock()
	defer j.mu.Unlock()
	now := time.Now()
	if atEnd {
		for _, c := range j.counts {
			c.due = now
		}
		j.next = now
	}
	j.emitDueLocked(now)
	taken := j.events
	j.events = nil
	return taken
}

// Events lists the events after the given id or, if after is empty, all events within [Kept].
func (j *Journal) Events(_ context.Context, after string) ([]Entry, error) {
	j.mu.Lock()
	defer j.mu.Unlock()
	now := time.Now()
	j.emitDueLocked(now)
	after = max(after, fmt.Sprintf("%013d", now.Add(-Kept).UnixMilli()))
	first, _ := slices.BinarySearchFunc(j.events, after, func(e Entry, id string) int {
		if e.ID <= id {
			return -1
		}
		return 1
	})
	return slices.Clone(j.events[first:]), nil
}

// slowSave is the duration at which a save is recorded as slow.
const slowSave = time.Second

// Saved records a save if it was slow or failed.
func (j *Journal) Saved(room string, took time.Duration, err error) {
	e := Entry{Kind: Save, Cause: "failed", Subject: room, Seconds: took.Seconds()}
	if err == nil {
		e.Cause = "slow"
	}
	if err != nil || took >= slowSave {
		j.Note(e)
	}
}
