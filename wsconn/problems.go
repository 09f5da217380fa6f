package wsconn

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/weftsync/weft/internal/driver"
	"github.com/weftsync/weft/internal/text/setting"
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
	reachedLocked: func(s *Server) bool { return s.config.env.Memory.Full() },
}, {
	text: "server is overloaded, and serves its open connections first",
	advice: func(setting.Spelling) string {
		return "give the node more CPU or add nodes, unless the log says that Redis is slow"
	},
	reachedLocked: func(s *Server) bool { return s.config.env.Load.Refuses() },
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
	spelling := s.config.env.Spelling
	var reached []string
	s.mu.Lock()
	for _, limit := range capacityLimits {
		if limit.reachedLocked(s) {
			reached = append(reached, limit.text)
			problems = append(problems, fmt.Sprintf("every new page is refused (%s): %s", limit.text, limit.advice(spelling)))
		}
	}
	s.mu.Unlock()
	list, someGotIn := s.admitter.refusals.recent()
	for _, r := range list {
		if slices.Contains(reached, r.text) {
			continue
		}
		what := fmt.Sprintf("%s, %d times since %s (%s)", r.label, r.count, r.first.UTC().Format(time.RFC3339), strings.ReplaceAll(r.text, ": ", "; "))
		switch {
		case r.reason.isServersFault():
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
func adviceFor(r refusalRun, spelling setting.Spelling) string {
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
	return `the log's line "` + string(refusedConnections) + `" has the details`
}
