package cluster

import (
	"reflect"
	"slices"
	"testing"

	"github.com/weftsync/weft/internal/driver"
	"github.com/weftsync/weft/internal/testutil/poll"
)

func TestEveryNodeKnowsTheFindingsOfOthers(t *testing.T) {
	t.Parallel()
	a, b := twoNodes(t)
	isListed := func(n *Node) bool {
		return slices.ContainsFunc(n.findings(t.Context()), func(f driver.Finding) bool {
			return reflect.DeepEqual(f, driver.Finding{Effect: driver.PeopleRefused, Cause: "no keys", Advice: []string{"get some"}, Nodes: []string{"b"}})
		})
	}
	peers{b}.AnnounceFindings(func() []driver.Finding {
		return []driver.Finding{driver.FindingOf(driver.PeopleRefused, "no keys: get some")}
	})
	poll.Until(t, "both nodes to list the finding", func() bool { return isListed(a) && isListed(b) })
	peers{b}.AnnounceFindings(func() []driver.Finding { return nil })
	poll.Until(t, "both nodes to be well", func() bool { return len(a.findings(t.Context()))+len(b.findings(t.Context())) == 0 })
}

func TestFindingsOfNodesAreMerged(t *testing.T) {
	t.Parallel()
	finding := func(line string, nodes ...string) driver.Finding {
		f := driver.FindingOf(driver.RoomsClosed, line)
		f.Nodes = nodes
		return f
	}
	got := mergeFindings(map[string][]driver.Finding{
		"b": {finding("room y: restore it"), finding("room x: restore it"), finding("down since 12.01: check it"), finding("odd")},
		"a": {finding("room x: restore it"), finding("room y: restore it"), finding("down since 12.00: check it"), finding("strange")},
	})
	want := []driver.Finding{
		finding("room x: restore it", "a", "b"), finding("room y: restore it", "a", "b"), finding("down since 12.00: check it", "a", "b"),
		finding("strange", "a"), finding("odd", "b"),
	}
	if !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v", got)
	}
}
