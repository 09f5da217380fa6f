package wsconn

import (
	"context"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/weftsync/weft/internal/observe/journal"
)

// Refusals summarizes the clients refused from a room since the previous report.
type Refusals struct {
	Room    string
	Count   int
	Reason  string // the latest reason, as labeled in weft_upgrades_refused_total
	Client  string // the latest client
	Subject string // of the latest client, if the authorizer has accepted its token
}

const (
	// reportInterval is the least time between two log lines for one reason, or two reports for one room.
	reportInterval = time.Second
	// maxRefusalRooms is the maximum number of rooms reported per second. With more, the ids must be made up.
	maxRefusalRooms = 100
	// refusalWindow is how long a run lasts after its latest refusal.
	refusalWindow = time.Minute
	// severalClients is how many clients must be refused before the settings are suspect, and not a forgotten tab.
	severalClients = 3
	// maxOverloadTexts bounds the causes of overload that are told apart. They come from the server and its rooms.
	maxOverloadTexts = 16
)

// refusalLedger takes each refusal once, and tells the metric, the log, the application and [Server.refusing].
// It is safe for concurrent use.
type refusalLedger struct {
	// fixed before the first refusal
	log      *slog.Logger
	journal  *journal.Journal
	notify   func(Refusals) // nil: no reports
	counters [refusalReasons]prometheus.Counter

	mu           sync.Mutex
	lines        throttle[lineKey]
	rooms        throttle[string]
	runs         map[runKey]*refusalRun
	lastAdmitted time.Time
}

type lineKey struct {
	kind   refusalKind
	reason refusalReason
}

// runKey has a text only for refusals that share a reason but need different remedies.
type runKey struct {
	reason refusalReason
	text   string
}

// tally is the latest of some refusals, and their number.
type tally struct {
	refusalRecord
	count int
}

// refusalRun is a tally of refusals with no gap as long as refusalWindow.
type refusalRun struct {
	tally
	first   time.Time
	clients []string // at most severalClients, since a client last got in
}

func newRefusalLedger(c *Config) *refusalLedger {
	return &refusalLedger{log: c.Logger, journal: c.env.Journal, notify: c.OnRefused}
}

// add takes the refusal of a server's connection.
func (l *refusalLedger) add(r refusalRecord) {
	l.counters[r.reason].Inc()
	var reports []tally
	l.mu.Lock()
	l.extendRunLocked(r)
	if l.notify != nil && r.validIDs && (len(l.rooms) < maxRefusalRooms || l.rooms[r.room] != nil) {
		reports = l.rooms.add(r.room, r)
	}
	l.mu.Unlock()
	l.logOnly(r)
	l.report(reports)
}

// logOnly takes any other refusal. It concerns a file, a page that was connected, or a socket whose close is counted.
func (l *refusalLedger) logOnly(r refusalRecord) {
	l.mu.Lock()
	lines := l.lines.add(lineKey{r.kind, r.reason}, r)
	l.mu.Unlock()
	l.write(lines)
}

// flush sends the lines and reports that are due, or all of them if atEnd is set.
func (l *refusalLedger) flush(atEnd bool) {
	now := time.Now()
	l.mu.Lock()
	lines := l.lines.takeDue(now, atEnd)
	reports := l.rooms.takeDue(now, atEnd)
	l.mu.Unlock()
	l.write(lines)
	l.report(reports)
}

// write logs a line for each tally. The caller holds no lock, since logging may be slow.
func (l *refusalLedger) write(lines []tally) {
	for _, t := range lines {
		room := truncate(t.room, maxLogged)
		if t.kind != closedConnections { // the journal records those as closes
			l.journal.Note(journal.Entry{Kind: journal.Refused, Cause: t.label, Count: t.count, Subject: room})
		}
		level := slog.LevelInfo
		if t.kind == closedConnections || t.reason.isServersFault() {
			level = slog.LevelWarn
		}
		l.log.Log(context.Background(), level, string(t.kind), "reason", t.label, "count", t.count,
			"room", room, "client", truncate(t.client, maxLogged), "from", t.from, "error", t.cause)
	}
}

// report tells the application of each tally. The caller holds no lock.
func (l *refusalLedger) report(reports []tally) {
	for _, t := range reports {
		l.notify(Refusals{Room: t.room, Count: t.count, Reason: t.label, Client: t.client, Subject: t.subject})
	}
}

func (l *refusalLedger) extendRunLocked(r refusalRecord) {
	l.endRunsLocked(r.at)
	key := runKey{reason: r.reason}
	r.text = strings.Join(strings.Fields(r.text), " ")
	switch {
	case r.reason == overloaded || r.text == originRefused:
		key.text = r.text
	case r.reason == refused || r.reason == banned: // an application's reason may be about a person
		r.text = "by the application"
	}
	if l.runs[key] == nil && len(l.runs) >= int(refusalReasons)+maxOverloadTexts {
		key.text = ""
	}
	run := l.runs[key]
	if run == nil {
		if l.runs == nil {
			l.runs = map[runKey]*refusalRun{}
		}
		run = &refusalRun{first: r.at}
		l.runs[key] = run
	}
	run.tally = tally{r, run.count + 1}
	if len(run.clients) < severalClients && !slices.Contains(run.clients, r.client) {
		run.clients = append(run.clients, r.client)
	}
}

func (l *refusalLedger) endRunsLocked(now time.Time) {
	maps.DeleteFunc(l.runs, func(_ runKey, run *refusalRun) bool { return now.Sub(run.at) >= refusalWindow })
}

// admitted records that a client was admitted, which shows that not every client is refused.
func (l *refusalLedger) admitted() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.lastAdmitted = time.Now()
	for _, run := range l.runs {
		run.clients = nil
	}
}

// recent returns the ongoing runs, oldest first, and whether any client has got in within refusalWindow.
func (l *refusalLedger) recent() (runs []refusalRun, someGotIn bool) {
	now := time.Now()
	l.mu.Lock()
	defer l.mu.Unlock()
	l.endRunsLocked(now)
	for _, run := range l.runs {
		runs = append(runs, *run)
	}
	slices.SortFunc(runs, func(a, b refusalRun) int { return a.first.Compare(b.first) })
	return runs, now.Sub(l.lastAdmitted) < refusalWindow
}
