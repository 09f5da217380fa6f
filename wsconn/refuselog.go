package wsconn

import (
	"context"
	"log/slog"
	"net/url"
	"strings"
	"sync"
	"time"
	"unicode/utf8"

	"github.com/weftsync/weft/internal/journal"
)

// refusalLog logs refusals, at most one line per reason per second, with a count. None is lost:
// refusals within that second are logged when it ends.
type refusalLog struct {
	log     *slog.Logger
	journal *journal.Journal

	mu       sync.Mutex
	connects [refusalReasons]refusals
	// renewals counts refused token refreshes from connected clients.
	renewals [refusalReasons]refusals
	// closed counts clients whose room cannot be loaded. They are upgraded, closed immediately, and
	// reconnect every half second.
	closed refusals
}

// refusals accumulates the refusals for one reason.
type refusals struct {
	count  int       // since the last line
	next   time.Time // earliest time of the next line
	last   target
	reason string
	why    string
}

const (
	refusalLogInterval = time.Second
	// maxLogged and maxCause limit the bytes logged for a room id and an error, respectively.
	maxLogged = 100
	maxCause  = 300
	// minSecret is the minimum length of a token that is redacted from error text. A shorter one is
	// no secret and could match part of any word.
	minSecret = 4
)

// note logs a refusal, or counts it for the next line.
func (l *refusalLog) note(no *refusal, t admission) {
	why := truncate(withoutToken(no.text, t.token), maxCause)
	if no.cause != nil {
		why = causeOf(no.cause, t.token)
	}
	row, what := &l.connects[no.reason], refusedConnections
	if t.refresh {
		row, what = &l.renewals[no.reason], refusedTokens
	}
	l.add(row, what, refusalTable[no.reason].label, why, t)
}

// noteClosed is like note, for a client that was upgraded and closed immediately.
func (l *refusalLog) noteClosed(reason string, cause error, t admission) {
	l.add(&l.closed, closedConnections, reason, causeOf(cause, t.token), t)
}

// add counts a refusal and logs a line if one is due.
func (l *refusalLog) add(r *refusals, what, reason, why string, t admission) {
	now := time.Now()
	var due []line
	l.mu.Lock()
	r.count++
	r.last, r.reason, r.why = target{room: truncate(t.room, maxLogged), client: truncate(t.client, maxLogged), from: t.from}, reason, why
	if !now.Before(r.next) {
		due = append(due, r.takeLocked(what, now))
	}
	l.mu.Unlock()
	l.emit(due)
}

const (
	refusedConnections = "connections were refused"
	refusedTokens      = "new tokens were not accepted"
	closedConnections  = "connections were closed immediately after opening"
)

// flush logs the lines that are due, or all of them if atEnd is set.
func (l *refusalLog) flush(atEnd bool) {
	now := time.Now()
	var due []line
	l.mu.Lock()
	takeIfDue := func(r *refusals, what string) {
		if r.count > 0 && (atEnd || !now.Before(r.next)) {
			due = append(due, r.takeLocked(what, now))
		}
	}
	for reason := range refusalReasons {
		takeIfDue(&l.connects[reason], refusedConnections)
		takeIfDue(&l.renewals[reason], refusedTokens)
	}
	takeIfDue(&l.closed, closedConnections)
	l.mu.Unlock()
	l.emit(due)
}

// line is one log line.
type line struct {
	refusals
	what string
}

func (r *refusals) takeLocked(what string, now time.Time) line {
	took := line{*r, what}
	*r = refusals{next: now.Add(refusalLogInterval)}
	return took
}

// emit logs lines, each with the details of its latest refusal. No lock is held, since logging may
// be slow.
func (l *refusalLog) emit(due []line) {
	for _, r := range due {
		if r.what != closedConnections { // the journal records those as closes
			l.journal.Note(journal.Entry{Kind: journal.Refused, Cause: r.reason, Count: r.count, Subject: r.last.room})
		}
		level := slog.LevelInfo
		if r.what == closedConnections || r.reason == refusalTable[authorizerDown].label || r.reason == refusalTable[overloaded].label {
			level = slog.LevelWarn
		}
		l.log.Log(context.Background(), level, r.what, "reason", r.reason, "count", r.count,
			"room", r.last.room, "client", r.last.client, "from", r.last.from, "error", r.why)
	}
}

// causeOf returns an error's text for the log, truncated and with the token redacted.
func causeOf(err error, token string) string {
	return truncate(withoutToken(err.Error(), token), maxCause)
}

// withoutToken redacts a token from text, including its URL-escaped forms.
func withoutToken(text, token string) string {
	if len(token) < minSecret {
		return text
	}
	return strings.NewReplacer(token, "…", url.QueryEscape(token), "…", url.PathEscape(token), "…").Replace(text)
}

// truncate truncates s to n bytes at a rune boundary.
func truncate(s string, n int) string {
	if len(s) <= n {
		return s
	}
	for n > 0 && !utf8.RuneStart(s[n]) {
		n--
	}
	return s[:n] + "…"
}
