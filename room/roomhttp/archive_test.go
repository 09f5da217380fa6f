package roomhttp

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/weftsync/weft/internal/driver"
	"github.com/weftsync/weft/room"
)

// archived is a host with two pages of cold rooms.
type archived struct {
	room.Host
	driver.Cluster
	err error
}

func (h archived) Driver() driver.Host { return driver.Host{Env: driver.NewEnv("", nil), Cluster: h} }

func (h archived) ArchiveStatus() (room.ArchiveStatus, bool) {
	return room.ArchiveStatus{Lag: 1500 * time.Millisecond, Pending: 2, Writes: 3, Err: h.err}, true
}

func (h archived) Warm(_ context.Context, after string) (rooms int, next string, err error) {
	if after == "" {
		return 100, "a/b", h.err
	}
	return 1, "", h.err
}

func (h archived) Cool(context.Context) error { return h.err }

func (h archived) List(context.Context, room.ListOptions) ([]room.Info, bool, error) {
	return nil, false, h.err
}

func TestArchiveRoutes(t *testing.T) {
	x := serve(t, archived{})
	x.get("/v1/archive").is(200, `{"lagSeconds":1.5,"pending":2,"copying":0,"error":null,"writes":3,"failures":0,"cooled":0,"fetched":0,"checks":0,"mismatches":0,"rollbacks":0,"wentBack":null,"warning":null}`)
	x.do("POST", "/v1/archive/warm", "").is(200, `{"rooms":100,"next":"a/b"}`)
	x.do("POST", "/v1/archive/warm?after=a%2Fb", "").is(200, `{"rooms":1,"next":null}`)
	x.do("DELETE", "/v1/archive/warm", "").is(204, "")

	down := serve(t, archived{err: &room.NotAsked{Why: errUnavailable}})
	for _, a := range []*answer{down.get("/v1/rooms"), down.do("POST", "/v1/archive/warm", "")} {
		a.is(503, `{"title":"*","status":503,"detail":"*"}`)
	}
	one, without := start(t), serve(t, archived{err: errors.ErrUnsupported})
	one.get("/v1/archive").refused(501, "an archive as the Storage")
	one.do("POST", "/v1/archive/warm", "").refused(501, "--archive-url")
	without.do("DELETE", "/v1/archive/warm", "").refused(501, "--archive-url")
}

// rolledBack is a host whose archive went back in time.
type rolledBack struct {
	stub
	found time.Time
}

func (h rolledBack) ArchiveStatus() (room.ArchiveStatus, bool) {
	return room.ArchiveStatus{Rollbacks: 2, WentBack: h.found}, true
}

func TestArchiveRollbackIsReportedForADay(t *testing.T) {
	for ago, warning := range map[time.Duration]string{23 * time.Hour: `"the archive went back in time (found at `, 25 * time.Hour: "null"} {
		found := time.Now().Add(-ago).Truncate(time.Second)
		want := `"rollbacks":2,"wentBack":"` + found.UTC().Format(time.RFC3339) + `","warning":` + warning
		if a := serve(t, rolledBack{found: found}).get("/v1/archive"); !strings.Contains(a.body, want) {
			t.Errorf("after %v: %s lacks %s", ago, a.body, want)
		}
	}
}

func TestErase(t *testing.T) {
	var log strings.Builder
	x := start(t, func(c *Config) { c.Logger = textLog(&log) })
	x.create("r")
	x.do("DELETE", "/v1/rooms/r?erase=yes", "").is(400, `{"title":"*","status":400,"detail":"erase must be true or false"}`)
	x.do("DELETE", "/v1/rooms/r", "", idempotencyKey, "k").is(204, "")
	x.do("DELETE", "/v1/rooms/r?erase=true", "", idempotencyKey, "k").is(422, `{"title":"*","status":422,"detail":"*"}`)
	x.do("DELETE", "/v1/rooms/r?erase=true", "").is(204, "")
	if s, err := x.host.Export(t.Context(), "r"); err != nil || s.Erased() == 0 {
		t.Errorf("the room is not erased: %v", err)
	}
	x.server.Close() // the line is written after the response
	if want := `operation=eraseRoom room=r by="" status=204`; !strings.Contains(log.String(), want) {
		t.Errorf("the log lacks %s:\n%s", want, &log)
	}
}
