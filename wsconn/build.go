package wsconn

import (
	"strconv"
	"strings"
	"sync"

	"github.com/weftsync/weft/internal/driver"
	"github.com/weftsync/weft/internal/engine/rules"
	"github.com/weftsync/weft/internal/wire"
)

// closeOldBuild follows the message that makes a page disconnect for good and keep its edits.
var closeOldBuild = wire.PolicyViolation("this build of the application is too old: refresh the page")

// What has been done about a client with an old build.
const (
	countedAsOld = 1 << iota
	refreshSent
)

// parseBuild reads the parameter build of a connect URL. Anything but digits counts as 0.
func parseBuild(text string) int64 {
	if strings.Trim(text, "0123456789") != "" {
		return 0
	}
	n, _ := strconv.ParseInt(text, 10, 64) // the highest number if there are too many digits
	return n
}

// outdated reports whether the client's build is older than the rules allow. If so, its page has been notified and its
// socket is closing. An old build is counted once, also if the rules only report it.
func (c *client) outdated() bool {
	set := rules.Current(c.rules)
	if set == nil || c.target.build >= int64(set.OldestBuild) {
		return c.old.Load()&refreshSent != 0
	}
	if c.old.Or(countedAsOld)&countedAsOld == 0 {
		driver.NoteViolations(c.rules, c.env.Journal, c.target.room, c.target.client, []rules.Violation{{Rule: rules.OldestBuild}})
	}
	if !set.Report && c.old.Or(refreshSent)&refreshSent == 0 {
		c.greeting.socket.Send(wire.VersionMismatch()) // ahead of what the greeting holds
		c.closeSettled(closeOldBuild)
	}
	return c.old.Load()&refreshSent != 0
}

// checkBuild is for a client that may be idle, or not have joined.
func (c *client) checkBuild() {
	if set := rules.Current(c.rules); set != nil && set.OldestBuild > 0 && c.inRoom() != nil {
		c.outdated()
	}
}

// accepted checks the clients of [Accept] when their rules are replaced, as the upkeep does for a server's
// own. They share nothing but their rules, so it is global.
var accepted = buildWatches{of: map[*rules.Rules]*buildWatch{}}

// buildWatches runs one goroutine for all clients with the same rules, for as long as there are any.
type buildWatches struct {
	mu sync.Mutex
	of map[*rules.Rules]*buildWatch
}

type buildWatch struct {
	clients map[*client]struct{}
	stop    chan struct{}
	task    sync.WaitGroup
}

func (b *buildWatches) add(c *client) {
	if c.rules == nil {
		return
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	w := b.of[c.rules]
	if w == nil {
		w = &buildWatch{clients: map[*client]struct{}{}, stop: make(chan struct{})}
		b.of[c.rules] = w
		r, replaced := c.rules, rules.Replaced(c.rules)
		w.task.Go(func() { b.watch(w, r, replaced) })
	}
	w.clients[c] = struct{}{}
}

func (b *buildWatches) watch(w *buildWatch, r *rules.Rules, replaced <-chan struct{}) {
	for {
		select {
		case <-w.stop:
			return
		case <-replaced:
		}
		replaced = rules.Replaced(r)
		b.mu.Lock()
		for c := range w.clients {
			c.checkBuild()
		}
		b.mu.Unlock()
	}
}

// remove undoes add. It may be called more than once.
func (b *buildWatches) remove(c *client) {
	if c.rules == nil {
		return
	}
	b.mu.Lock()
	w := b.of[c.rules]
	if w != nil {
		delete(w.clients, c)
	}
	if w == nil || len(w.clients) > 0 {
		b.mu.Unlock()
		return
	}
	delete(b.of, c.rules)
	b.mu.Unlock()
	close(w.stop)
	w.task.Wait()
}
