package engine

import (
	"crypto/sha256"
	"fmt"
	"strings"
	"testing"

	"github.com/weftsync/weft/internal/engine/enginetest"
	"github.com/weftsync/weft/internal/engine/output"
	"github.com/weftsync/weft/internal/engine/request"
	"github.com/weftsync/weft/internal/testutil/race"
	"github.com/weftsync/weft/internal/wire"
)

// playScenario applies a random scenario of writers, a reader and a backend, with crashes, resyncs, deletions and
// erasures. It calls each after every event.
func playScenario(seed uint64, limits Limits, each func(*State, []output.Effect)) {
	d, s, now := enginetest.Seeded(seed, 6000), NewState(nil, limits), int64(1e14)
	s.KeepChanges()
	apply := func(e Event) {
		now += int64(d.Roll(200)) * 1000
		e.Now = now
		each(s, s.Apply(e))
	}
	var seen [4]int64
	for !d.Over() {
		n := d.Roll(len(seen))
		id := fmt.Sprint("p", n)
		send := func(format string, args ...any) {
			if m, err := wire.NewParser(wire.Limits{}).Parse(fmt.Appendf(nil, format, args...)); err == nil {
				apply(Event{Kind: Received, Session: id, Message: m})
			}
		}
		one := func() string {
			return "[{" + strings.Join([]string{d.Key() + ":" + d.Component(false), d.Key() + ":" + d.Component(true)}[:1+d.Roll(2)], ",") + "}]"
		}
		switch d.Roll(16) {
		case 0, 1, 2:
			apply(Event{Kind: Leave, Session: id})
			apply(Event{Kind: Join, Session: id, Client: id, Grant: Grant{Permission: enginetest.Pick(d, ReadWrite, ReadWrite, ReadWrite, ReadOnly)}})
			send(`{"type":"reconnect","protocolVersion":2,"lastTimestamp":%d,"documentPatches":%s}`, seen[n]+int64(d.Roll(3)), one())
		case 3, 4:
			send(`{"type":"patch","messageId":"%s-resync-1","documentPatches":%s}`, id, one())
		case 5:
			apply(Event{Kind: Asked, Request: &request.Request{Kind: request.AskWrite, Text: []byte(d.Patches(true))}})
		case 6:
			kind := enginetest.Pick(d, request.AskRestore, request.AskRestore, request.AskCreate, request.AskRecover, request.AskDelete, request.AskErase)
			text := fmt.Sprintf(`{"timestamp":%d,"state":%s}`, seen[n]+2, strings.Trim(one(), "[]"))
			apply(Event{Kind: Asked, Request: &request.Request{Kind: kind, Text: []byte(text)}})
		case 7:
			s.Forget(now)
		case 8, 9:
			send("%s", d.Message())
		default:
			send(`{"type":"patch","messageId":"m","documentPatches":%s}`, one())
			seen[n] = s.Document().Timestamp()
		}
	}
}

// A log entry of an earlier format version must give the room that it gave in its release. The digests
// are those of release 0.3's engine, and from edition 3 on those of release 0.5's.
func TestEarlierEditionsGiveTheSameRooms(t *testing.T) {
	for n, want := range map[int]string{1: "edbe7ea7d91108a4", 2: "efd381e3f9ef4ceb", 3: "efd381e3f9ef4ceb", 4: "efd381e3f9ef4ceb"} {
		rooms := sha256.New()
		for seed := range uint64(10) {
			playScenario(seed, InEdition(Limits{MaxDocumentBytes: int(seed%2) * 20_000}, n), func(s *State, _ []output.Effect) {
				for _, c := range s.Changes() {
					_, _ = fmt.Fprintln(rooms, c.Timestamp, c.Kind, string(c.Patches))
				}
			})
		}
		if got := fmt.Sprintf("%.8x", rooms.Sum(nil)); got != want {
			t.Errorf("edition %d gives %s, want %s", n, got, want)
		}
	}
}

// The same holds under roles, also for authors, gaps and the record. The digests are those of release 0.5's engine.
func TestEarlierEditionsGiveTheSameRoomsUnderRoles(t *testing.T) {
	race.Skip(t)
	for n, want := range map[int]string{3: "460bcd5054c6402f", 4: "49244926744a999a"} {
		rooms := sha256.New()
		for seed := range uint64(70) {
			playRoleScenario(seed, n, func(p *player) {
				_, _ = fmt.Fprintln(rooms, enginetest.JSON(t, p.state.doc.Snapshot()))
			})
		}
		if got := fmt.Sprintf("%.8x", rooms.Sum(nil)); got != want {
			t.Errorf("edition %d gives %s, want %s", n, got, want)
		}
	}
}
