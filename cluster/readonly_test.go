package cluster

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/weftsync/weft/cluster/internal/clustertest"
	"github.com/weftsync/weft/internal/driver"
	"github.com/weftsync/weft/internal/wire"
	"github.com/weftsync/weft/room"
)

// The others' presence, the document and a correction may all be large. The client would get the same diffs on
// every attempt, so closing its socket would lock it out.
func TestJoinMayNeedSeveralLargeDiffs(t *testing.T) {
	t.Parallel()
	n := joinFor(t, clustertest.StartRealRedis(t), func(*Config) {})
	writer := connectAs(t, n, "r", "writer", room.ReadWrite)
	writer.session.Receive(fmt.Appendf(nil, `{"type":"patch","messageId":"m","documentPatches":[{"a":{"_exists":true},"b":{"_exists":true,"x":%q}}],
		"ephemeralPatches":[{"cursor":{"_exists":true,"x":%[1]q}}]}`, strings.Repeat("x", 1<<20)))
	writer.awaitFrame(`"ack"`)

	reader := connectAs(t, n, "r", "reader", room.ReadOnly)
	reader.session.Receive(fmt.Appendf(nil, `{"type":"reconnect","protocolVersion":%v,"lastTimestamp":0,"documentPatches":[{"b":{"x":1}}]}`, wire.Version))
	order := []int{reader.awaitFrame(`"cursor"`), reader.awaitFrame(`[{"a"`), reader.awaitFrame(`[{"b"`), reader.awaitFrame(`"synced"`)}
	if !slices.IsSorted(order) {
		t.Errorf("presence, document, correction and synced came at %v", order)
	}
}

func TestLongReadOnlyPatchesStayOutOfRedis(t *testing.T) {
	t.Parallel()
	n := joinFor(t, clustertest.StartRealRedis(t), func(c *Config) { c.SaveInterval = time.Hour }) // so that the log keeps everything
	patch := func(id string) []byte {
		return fmt.Appendf(nil, `{"type":"patch","messageId":%q,"documentPatches":[{"k":{"_exists":true,"x":%q}}]}`, id, strings.Repeat("x", 50_000))
	}
	reader, viewer := connectAs(t, n, "r", "reader", room.ReadOnly), connectAs(t, n, "r", "viewer", room.ReadOnly)
	reader.session.Receive(patch("first"))
	if reader.awaitFrame(`"first"`) > reader.awaitFrame(`"k":{"_exists":false}`) {
		t.Error("the correction came before the ack")
	}
	long := strings.Repeat("x", 50_000)
	reader.session.Receive(fmt.Appendf(nil, `{"type":"patch","messageId":"presence","ephemeralPatches":[{"c":{"_exists":true,"x":%q}}]}`, long))
	reader.session.Receive(fmt.Appendf(nil, `{"type":"reconnect","protocolVersion":%v,"lastTimestamp":0,"padding":%q}`, wire.Version, long))
	reader.awaitFrame(`"presence"`)
	reader.awaitFrame(`"synced"`)
	if size := logSize(t, n, "r"); size > 5000 {
		t.Errorf("%d bytes were appended", size)
	}

	// After a token refresh, the edge learns the new permission only from the owner.
	reader.session.(driver.InboundSession).Regrant(room.Grant{Permission: room.ReadWrite})
	reader.session.Receive(patch("second"))
	viewer.awaitFrame(`"x":"xxx`)
}

func TestNewWriterCannotBypassTheFilter(t *testing.T) {
	t.Parallel()
	n := joinFor(t, clustertest.StartRealRedis(t), func(c *Config) {
		c.FilterPatch = func(context.Context, room.SessionInfo, json.RawMessage) (json.RawMessage, error) {
			return json.RawMessage(`[{"k":{"_exists":true,"by":"filter"}}]`), nil
		}
	})
	reader, viewer := connectAs(t, n, "r", "reader", room.ReadOnly), connectAs(t, n, "r", "viewer", room.ReadOnly)
	reader.session.(driver.InboundSession).Regrant(room.Grant{Permission: room.ReadWrite})
	reader.session.Receive([]byte(`{"type":"patch","messageId":"m","documentPatches":[{"k":{"_exists":true,"by":"client"}}]}`))
	if viewer.awaitFrame(`"by"`) != viewer.index(`"filter"`) {
		t.Error("the viewer received the unfiltered patch")
	}
}
