package cluster

import (
	"errors"
	"testing"

	"github.com/weftsync/weft/cluster/internal/clustertest"
	"github.com/weftsync/weft/internal/engine/rules"
	"github.com/weftsync/weft/internal/observe/journal"
	"github.com/weftsync/weft/internal/testutil/poll"
	"github.com/weftsync/weft/room"
)

// A write is checked against the rules of the node that received it, whichever node owns its room.
func TestRulesOfTheReceivingNodeApply(t *testing.T) {
	t.Parallel()
	strict := rules.New(rules.Config{
		Logged: rules.Logged{Trees: []rules.Tree{{Field: rules.Field{Component: "b", Name: "parent"}}}},
		Schema: map[string]rules.Component{"b": {Sync: "document", Fields: map[string]rules.Def{"on": {Type: "boolean"}}}},
	})
	addr, ctx := clustertest.StartRealRedis(t), t.Context()
	owner := startNode(t, addr, nil)
	lax := visit(t, owner, "r", "lax")
	lax.send(`{"type":"patch","messageId":"1","documentPatches":[{"a/b":{"_exists":true,"parent":"c","on":1}}]}`)
	lax.awaitFrame(`"messageId":"1"`)

	edge := startNode(t, addr, func(c *Config) { c.Rules = strict })
	w := visit(t, edge, "r", "w")
	w.send(`{"type":"patch","messageId":"2","documentPatches":[{"c/b":{"_exists":true,"parent":"a","on":null}}]}`)
	if w.awaitFrame(`"messageId":"2"`) > w.awaitFrame(`[{"c/b":{"on":false},"a/b":{"parent":null}}]`) {
		t.Error("the correction came before the ack")
	}
	lax.awaitFrame(`[{"c/b":{"_exists":true,"parent":"a"}},{"a/b":{"parent":null}}]`)
	for _, patch := range []string{`[{"a/b":{"parent":"c"}}]`, `[{"a/b":{"on":2}}]`} {
		if _, err := edge.Write(ctx, "r", room.Write{Patches: []byte(patch)}); !errors.Is(err, room.ErrBreaksRules) {
			t.Errorf("%s: %v", patch, err)
		}
	}
	poll.Until(t, "an event about the cycle", func() bool {
		events, _ := edge.Events(ctx, "")
		for _, e := range events {
			if e.Kind == journal.Rule && e.Cause == rules.Cycle && e.Subject == "r" && e.Component == "b" {
				return true
			}
		}
		return false
	})

	host := edge.Driver()
	for _, want := range []int{1, 0} {
		if c, err := host.Check(ctx, "r", true); err != nil || len(c.Items) != want {
			t.Errorf("a repair found %v, want %d; error %v", c.Items, want, err)
		}
	}
}

// A page ignores the first correction of its offline edits, and may never send the patch that brings the second.
func TestQuietPageIsCorrectedAgain(t *testing.T) {
	t.Parallel()
	n := startNode(t, clustertest.StartRealRedis(t), func(c *Config) {
		c.Rules = rules.New(rules.Config{URLs: []rules.Field{{Component: "b", Name: "url"}}})
	})
	w := visit(t, n, "r", "w")
	w.send(`{"type":"reconnect","protocolVersion":2,"lastTimestamp":0,"documentPatches":[{"a/b":{"_exists":true,"url":"javascript:x"}}]}`)
	w.awaitFrame(`"synced"`)
	w.mu.Lock()
	w.frames = nil
	w.mu.Unlock()
	w.awaitFrame(`{"a/b":{"_exists":true}}`)
}
