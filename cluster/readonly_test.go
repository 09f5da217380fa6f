package cluster

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/weftsync/weft/cluster/internal/clustertest"
	"github.com/weftsync/weft/cluster/internal/replog"
	"github.com/weftsync/weft/room"
	"github.com/weftsync/weft/room/protocol"
)

// participant is a session in the room "r".
type participant struct {
	room.Session
	clustertest.RecordingSocket
}

func participate(t *testing.T, n *Node, client string, may room.Permission) *participant {
	t.Helper()
	p := &participant{}
	var err error
	p.Session, err = n.Connect(t.Context(), "r", room.ConnectOptions{Client: client, Socket: &p.RecordingSocket, Grant: room.Grant{Permission: may}})
	if err != nil {
		t.Fatal(err)
	}
	return p
}

// await waits for a message that contains text, and returns its position.
func (p *participant) await(t *testing.T, text string) (at int) {
	t.Helper()
	clustertest.Eventually(t, text, func() bool {
		at = slices.IndexFunc(p.Recorded(), func(m string) bool {
			if strings.HasPrefix(m, "closed: ") {
				t.Fatal(m)
			}
			return strings.Contains(m, text)
		})
		return at >= 0
	})
	return at
}

// The others' presence, the document and a correction may all be large. The client would meet the
// same on every attempt, so closing its socket would lock it out.
func TestJoinMayNeedSeveralLargeDiffs(t *testing.T) {
	t.Parallel()
	n := joinFor(t, clustertest.StartRealRedis(t), func(*Config) {})
	writer := participate(t, n, "writer", room.ReadWrite)
	writer.Receive(fmt.Appendf(nil, `{"type":"patch","messageId":"m","documentPatches":[{"a":{"_exists":true},"b":{"_exists":true,"x":%q}}],
		"ephemeralPatches":[{"cursor":{"_exists":true,"x":%[1]q}}]}`, strings.Repeat("x", 1<<20)))
	writer.await(t, `"ack"`)

	reader := participate(t, n, "reader", room.ReadOnly)
	reader.Receive(fmt.Appendf(nil, `{"type":"reconnect","protocolVersion":%v,"lastTimestamp":0,"documentPatches":[{"b":{"x":1}}]}`, protocol.Version))
	order := []int{reader.await(t, `"cursor"`), reader.await(t, `[{"a"`), reader.await(t, `[{"b"`), reader.await(t, `"synced"`)}
	if !slices.IsSorted(order) {
		t.Errorf("presence, document, correction and synced came at %v", order)
	}
}

func TestLongReadOnlyPatchesStayOutOfRedis(t *testing.T) {
	t.Parallel()
	n := joinFor(t, clustertest.StartRealRedis(t), func(*Config) {})
	patch := func(id string) []byte {
		return fmt.Appendf(nil, `{"type":"patch","messageId":%q,"documentPatches":[{"k":{"_exists":true,"x":%q}}]}`, id, strings.Repeat("x", 50_000))
	}
	reader, viewer := participate(t, n, "reader", room.ReadOnly), participate(t, n, "viewer", room.ReadOnly)
	reader.Receive(patch("first"))
	if reader.await(t, `"first"`) > reader.await(t, `"k":{"_exists":false}`) {
		t.Error("the correction came before the ack")
	}
	long := strings.Repeat("x", 50_000)
	reader.Receive(fmt.Appendf(nil, `{"type":"patch","messageId":"presence","ephemeralPatches":[{"c":{"_exists":true,"x":%q}}]}`, long))
	reader.Receive(fmt.Appendf(nil, `{"type":"reconnect","protocolVersion":%v,"lastTimestamp":0,"padding":%q}`, protocol.Version, long))
	reader.await(t, `"presence"`)
	reader.await(t, `"synced"`)
	i := n.life.Load()
	if put, err := i.Control.HGet(t.Context(), i.Keys.Meta(replog.PartitionOf("r")), "put").Int(); err != nil || put > 5000 {
		t.Errorf("%d bytes were appended: %v", put, err)
	}

	// After a token refresh, the edge learns the new permission only from the owner.
	reader.Session.(room.InboundSession).Regrant(room.Grant{Permission: room.ReadWrite})
	reader.Receive(patch("second"))
	viewer.await(t, `"x":"xxx`)
}

func TestNewWriterCannotSlipPastTheFilter(t *testing.T) {
	t.Parallel()
	n := joinFor(t, clustertest.StartRealRedis(t), func(c *Config) {
		c.FilterPatch = func(context.Context, room.SessionInfo, json.RawMessage) (json.RawMessage, error) {
			return json.RawMessage(`[{"k":{"_exists":true,"by":"filter"}}]`), nil
		}
	})
	reader, viewer := participate(t, n, "reader", room.ReadOnly), participate(t, n, "viewer", room.ReadOnly)
	reader.Session.(room.InboundSession).Regrant(room.Grant{Permission: room.ReadWrite})
	reader.Receive([]byte(`{"type":"patch","messageId":"m","documentPatches":[{"k":{"_exists":true,"by":"client"}}]}`))
	at := viewer.await(t, `"by"`)
	if got := viewer.Recorded()[at]; !strings.Contains(got, `"filter"`) {
		t.Errorf("the others got %s", got)
	}
}
