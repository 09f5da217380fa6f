package assembly

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"github.com/weftsync/weft/internal/driver"
	"github.com/weftsync/weft/internal/text/shorttext"
	"github.com/weftsync/weft/room"
)

// Phase is a stage in the life of the process.
type Phase int32

// The phases, in their order.
const (
	Starting   Phase = iota
	StandingBy       // ready, although the rooms open only when a request needs them
	Serving
	ShuttingDown
)

// Health is the state behind /readyz. The zero value is a process that is starting.
type Health struct {
	phase     atomic.Int32
	awaited   atomic.Pointer[string]
	readiness atomic.Pointer[func() []string]
	keys      atomic.Pointer[func() error] // nil unless the node depends on keys; see keys.go
	peers     atomic.Pointer[driver.Peers] // nil unless the node has joined a cluster

	mu     sync.Mutex
	checks []check // checks that do not affect readiness
}

type check struct {
	name  string
	notes func() []string
	// findings, if set, takes the place of the findings that are read from the notes.
	findings func() []driver.Finding
}

// roomsCheck is the name of a check that takes the place of the line "rooms: ok".
const roomsCheck = "rooms"

// SecretsCheck is the name of the check that lists the files of secrets whose new content cannot be used.
const SecretsCheck = "secrets"

// The names of the checks that list a cluster's troubles, and its nodes' deaths.
const clusterCheck, incidentsCheck = "cluster", "nodes"

// Set begins a phase.
func (h *Health) Set(p Phase) { h.phase.Store(int32(p)) }

// Wait records what a starting process is waiting for.
func (h *Health) Wait(why error) { h.awaited.Store(new(shorttext.OneLine(why))) }

// setReadinessCheck sets the function that lists reasons to send the process no new clients, one per line.
func (h *Health) setReadinessCheck(readiness func() []string) { h.readiness.Store(&readiness) }

func (h *Health) add(c check) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.checks = append(h.checks, c)
}

// AddCheck adds a function that lists problems that need attention but do not affect readiness, one per line.
func (h *Health) AddCheck(name string, notes func() []string) { h.add(check{name: name, notes: notes}) }

// verbose lists each check.
func (h *Health) verbose() (lines []string) {
	h.mu.Lock()
	checks := slices.Clone(h.checks)
	h.mu.Unlock()
	hasRoomsCheck := slices.ContainsFunc(checks, func(c check) bool { return c.name == roomsCheck })
	if Phase(h.phase.Load()) == StandingBy {
		lines = append(lines, "rooms: standing by, until the first authorized request")
	} else if readiness := h.readiness.Load(); !hasRoomsCheck && readiness != nil && len((*readiness)()) == 0 { // otherwise already reported
		lines = append(lines, "rooms: ok")
	}
	for _, c := range checks {
		notes := c.notes()
		if len(notes) == 0 {
			notes = []string{c.name + ": ok"}
		}
		lines = append(lines, notes...)
	}
	return lines
}

const (
	// MaxRoomsListed limits how many rooms a message names, since a full disk affects them all.
	MaxRoomsListed = 10
	// scrapeTimeout is longer than any scraper waits.
	scrapeTimeout = time.Minute
)

// Problems lists the reasons the process is not ready, one per line.
func (h *Health) Problems() []string { return append(h.roomProblems(), h.missingKeys()...) }

// roomProblems lists the reasons that concern the API as well as the pages.
func (h *Health) roomProblems() []string {
	var lines []string
	switch Phase(h.phase.Load()) {
	case Starting:
		lines = []string{"starting"}
		if awaited := h.awaited.Load(); awaited != nil {
			lines = append(lines, *awaited)
		}
	case StandingBy:
		return nil
	case ShuttingDown:
		return []string{"shutting down"}
	}
	if readiness := h.readiness.Load(); readiness != nil {
		lines = append(lines, (*readiness)()...)
	}
	return lines
}

// unsavedLines names the rooms that could not be saved.
func unsavedLines(rooms []room.UnsavedRoom) []string {
	if len(rooms) == 0 {
		return nil
	}
	lines := []string{fmt.Sprintf("%d rooms are not saved:", len(rooms))}
	if len(rooms) == 1 {
		lines[0] = "1 room is not saved:"
	}
	for i, r := range rooms {
		if i == MaxRoomsListed {
			lines = append(lines, fmt.Sprintf("and %d more", len(rooms)-i))
			break
		}
		lines = append(lines, fmt.Sprintf("%q: %s, since %s, failed %d times", r.Room, shorttext.OneLine(r.Err), r.Since.UTC().Format(time.RFC3339), r.Failures))
	}
	return lines
}

// Monitoring serves /livez, /readyz and /metrics.
func Monitoring(h *Health, metrics *prometheus.Registry) *http.ServeMux {
	mux := http.NewServeMux()
	mux.HandleFunc("GET /livez", func(w http.ResponseWriter, _ *http.Request) {
		Plain(w, http.StatusOK, "ok")
	})
	mux.HandleFunc("GET /readyz", func(w http.ResponseWriter, r *http.Request) {
		status, lines := http.StatusServiceUnavailable, h.Problems()
		// A Kubernetes Service routes the API only to ready pods, so their probe passes if no node has keys.
		if r.URL.Query().Has("api") && h.allLackKeys() {
			lines = h.roomProblems()
		}
		if len(lines) == 0 {
			status, lines = http.StatusOK, []string{"ok"}
		}
		if r.URL.Query().Has("verbose") {
			lines = append(lines, h.verbose()...)
		}
		Plain(w, status, lines...)
	})
	// The response is fully buffered before it is written, so clients that do not read cannot block
	// other scrapes.
	mux.Handle("GET /metrics", http.TimeoutHandler(promhttp.HandlerFor(metrics, promhttp.HandlerOpts{Registry: metrics, MaxRequestsInFlight: 4}), scrapeTimeout, "gathering the metrics took too long\n"))
	return mux
}

// Plain responds with lines of text.
func Plain(w http.ResponseWriter, status int, lines ...string) {
	header := w.Header()
	header.Set("Content-Type", "text/plain; charset=utf-8")
	header.Set("X-Content-Type-Options", "nosniff")
	header.Set("Cache-Control", "no-store")
	w.WriteHeader(status)
	// A client that has disconnected does not need the response.
	_, _ = fmt.Fprintln(w, strings.Join(lines, "\n"))
}
