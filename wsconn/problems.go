package wsconn

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/weftsync/weft/internal/driver"
	"github.com/weftsync/weft/internal/setting"
	"github.com/weftsync/weft/internal/wire"
)

// capacityLimit is a state of the server in which it refuses every new connection.
type capacityLimit struct {
	text   string                        // for the client
	advice func(setting.Spelling) string // for the operator
	// reachedLocked is called with the server's mu held.
	reachedLocked func(*Server) bool
}

var capacityLimits = []capacityLimit{{
	text: "server has reached its connection limit",
	advice: func(s setting.Spelling) string {
		return s.Sprintf("raise %s and the limit on open files, or add nodes", setting.MaxConnections)
	},
	reachedLocked: func(s *Server) bool { return s.connectionsLocked() >= s.config.MaxConnections },
}, {
	text: "server has no memory left for new connections",
	advice: func(s setting.Spelling) string {
		return s.Sprintf("give the node more memory and raise %s, or add nodes", setting.MemoryLimit)
	},
	reachedLocked: func(s *Server) bool { return s.config.Budget.Full() },
}, {
	text: "server is overloaded, and serves its open connections first",
	advice: func(setting.Spelling) string {
		return "give the node more CPU or add nodes, unless the log says that Redis is slow"
	},
	reachedLocked: func(s *Server) bool { return s.load.Refuses() },
}}

// tooManyArrivals is the refusal for exceeding Config.AcceptRate.
const tooManyArrivals = "too many clients are connecting at once"

// explainer is embedded under this name, so that the field is not exported.
type explainer = driver.Refusals

// refusing explains why the server refuses connections, in one sentence for each reason. A sentence gives its remedy
// after the first colon.
//
// problems need an operator: the limits that the server has reached, and the last minute's refusals that were the
// server's fault. Refusals for a client's token, origin or limits are routine, unless several clients were refused for
// one reason and none got in.
func (s *Server) refusing() (problems, routine []string) {
	spelling := setting.SpellingOf(s.config.Logger)
	var reached []string
	s.mu.Lock()
	for _, limit := range capacityLimits {
		if limit.reachedLocked(s) {
			reached = append(reached, limit.text)
			problems = append(problems, fmt.Sprintf("every new page is refused (%s): %s", limit.text, limit.advice(spelling)))
		}
	}
	s.mu.Unlock()
	list, someGotIn := s.recent.list(time.Now())
	for _, r := range list {
		if slices.Contains(reached, r.text) {
			continue
		}
		what := fmt.Sprintf("%s, %d times since %s (%s)", refusalTable[r.reason].label, r.count, r.first.UTC().Format(time.RFC3339), strings.ReplaceAll(r.text, ": ", "; "))
		switch {
		case r.reason == overloaded || r.reason == authorizerDown:
			problems = append(problems, "pages were refused as "+what+": "+adviceFor(r, spelling))
		case !someGotIn && len(r.clients) == severalClients:
			problems = append(problems, "no page has got in for a minute, and several were refused as "+what+": "+adviceFor(r, spelling))
		default:
			routine = append(routine, "pages were refused as "+what)
		}
	}
	return problems, routine
}

// adviceFor says what an operator can do about a refusal.
func adviceFor(r recentRefusal, spelling setting.Spelling) string {
	for _, limit := range capacityLimits {
		if limit.text == r.text {
			return limit.advice(spelling)
		}
	}
	switch {
	case r.text == tooManyArrivals:
		return spelling.Sprintf("raise %s, unless the burst is over", setting.AcceptRate)
	case r.text == wire.CloseNoMemory.Reason:
		return spelling.Sprintf("add nodes, or give more memory to those whose weft_memory_full is 1 and raise %s", setting.MemoryLimit)
	case r.text == originRefused:
		return spelling.Sprintf("add the pages' origin, which the log shows, to %s", setting.AllowedOrigins)
	case r.reason == limited:
		return spelling.Sprintf("check the limits for a client and an address, and behind a load balancer set %s", setting.TrustedProxies)
	case r.reason == badToken || r.reason == expiredToken || r.reason == wrongRoom:
		return "check that the application and the node agree on keys, claims and time"
	}
	return `the log's line "` + refusedConnections + `" has the details`
}

const (
	// refusalWindow is how long a reason is reported after its last refusal.
	refusalWindow = time.Minute
	// severalClients is how many clients must be refused before the settings are suspect, and not a forgotten tab.
	severalClients = 3
	// maxOverloadTexts bounds the causes of overload that are told apart. They come from the server and its rooms.
	maxOverloadTexts = 16
)

// recentRefusals remembers the reasons for the latest refusals. The zero value is ready.
type recentRefusals struct {
	mu           sync.Mutex
	reasons      map[refusalKey]*recentRefusal
	lastAdmitted time.Time
}

// refusalKey has a text only for refusals that share a reason but need different remedies.
type refusalKey struct {
	reason refusalReason
	text   string
}

// recentRefusal is a run of refusals with no gap as long as refusalWindow.
type recentRefusal struct {
	reason      refusalReason
	text        string // of the last one
	count       int
	first, last time.Time
	clients     []string // at most severalClients
}

func (r *recentRefusals) note(no *refusal, t admission, now time.Time) {
	key := refusalKey{reason: no.reason}
	text := strings.Join(strings.Fields(truncate(withoutToken(no.text, t.token), maxCause)), " ")
	switch {
	case no.reason == overloaded || no.text == originRefused:
		key.text = text
	case no.reason == refused || no.reason == banned: // an application's reason may be about a person
		text = "by the application"
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.expireLocked(now)
	if r.reasons[key] == nil && len(r.reasons) >= int(refusalReasons)+maxOverloadTexts {
		key.text = ""
	}
	run := r.reasons[key]
	if run == nil {
		if r.reasons == nil {
			r.reasons = map[refusalKey]*recentRefusal{}
		}
		run = &recentRefusal{reason: no.reason, first: now}
		r.reasons[key] = run
	}
	run.count++
	run.text, run.last = text, now
	if client := truncate(t.client, maxLogged); len(run.clients) < severalClients && !slices.Contains(run.clients, client) {
		run.clients = append(run.clients, strings.Clone(client)) // or it would keep the whole query in memory
	}
}

// admitted records that a client was admitted, which shows that not every client is refused.
func (r *recentRefusals) admitted(now time.Time) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.lastAdmitted = now
	for _, run := range r.reasons {
		run.clients = nil
	}
}

// list returns the ongoing runs, oldest first, and whether any client has got in within refusalWindow.
func (r *recentRefusals) list(now time.Time) (list []recentRefusal, someGotIn bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.expireLocked(now)
	for _, run := range r.reasons {
		list = append(list, *run)
	}
	slices.SortFunc(list, func(a, b recentRefusal) int { return a.first.Compare(b.first) })
	return list, now.Sub(r.lastAdmitted) < refusalWindow
}

func (r *recentRefusals) expireLocked(now time.Time) {
	maps.DeleteFunc(r.reasons, func(_ refusalKey, run *recentRefusal) bool { return now.Sub(run.last) >= refusalWindow })
}
