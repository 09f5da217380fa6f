package history_test

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/weftsync/weft/room"
	"github.com/weftsync/weft/room/history"
	"github.com/weftsync/weft/room/protocol"
	"github.com/weftsync/weft/store/archive"
	"github.com/weftsync/weft/store/archive/archivetest"
)

// site is one node with an archive in memory, and the empty room "r".
type site struct {
	*testing.T
	*history.History
	ctx   context.Context
	host  *room.Manager
	first int64 // the timestamp of the first write
}

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func newSite(t *testing.T) *site { return newSiteWith(t, room.Config{}) }

func newSiteWith(t *testing.T, c room.Config) *site {
	ctx, config := t.Context(), archive.Config{Backend: new(archivetest.Memory)}
	if _, err := archive.Init(ctx, config); err != nil {
		t.Fatal(err)
	}
	storage := must(must(archive.Open(ctx, config)).Single(ctx, archive.SingleConfig{}))
	c.Storage = storage
	host := room.NewManager(c)
	t.Cleanup(func() {
		host.CloseAll(context.Background(), protocol.Close{})
		storage.Close(context.Background())
	})
	must(host.Create(ctx, "r", nil))
	return &site{T: t, History: must(host.History()), ctx: ctx, host: host}
}

// write applies one patch as the subject who, whose client is who + "-tab".
func (s *site) write(who, patch string, args ...any) (timestamp int64) {
	w := room.Write{Client: who + "-tab", Patches: fmt.Appendf(nil, "["+patch+"]", args...)}
	timestamp = must(s.host.Write(history.WithSubject(s.ctx, who), "r", w))
	s.first = cmp.Or(s.first, timestamp)
	return timestamp
}

// nth returns the moment of the room's nth change. 0 is the empty room.
func (s *site) nth(n int64) history.Moment {
	if n == 0 {
		return history.Timestamp(0)
	}
	return history.Timestamp(s.first + n - 1)
}

// each returns a patch that gives the same fields to n components.
func each(n int, fields string) string {
	var members []string
	for i := range n {
		members = append(members, fmt.Sprintf(`"e%d/N":%s`, i, fields))
	}
	return "{" + strings.Join(members, ",") + "}"
}

func text(s *room.Snapshot) string { return string(must(s.MarshalJSON())) }

func (s *site) present() string { return text(must(s.host.Document(s.ctx, "r"))) }
