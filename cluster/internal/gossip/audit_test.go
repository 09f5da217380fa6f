package gossip

import (
	"log/slog"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/weftsync/weft/internal/text/setting"
)

func TestAuditReportsLastingAnomalies(t *testing.T) {
	start := time.Now()
	c := NewAudit("a.5", slog.New(slog.DiscardHandler), setting.Spelling{})
	in := func(id string, s State) Member {
		return Member{Name: NameOf(id), Incarnation: id, State: s}
	}
	for n, step := range []struct {
		after   time.Duration
		living  []string
		members []Member
		want    []string // substrings of the warnings
	}{
		{0, []string{"b.1", "c.1", "a.4"}, []Member{in("b.1", Ready), in("a.4", Ready)}, nil},
		{minAnomalyAge - 1, []string{"b.1", "c.1", "a.4"}, []Member{in("b.1", Ready), in("a.4", Ready)}, nil},
		{minAnomalyAge, []string{"b.1", "c.1", "a.4"}, []Member{in("b.1", Ready), in("a.4", Ready)}, []string{"another node, a.4, has the same name as this one", "c.1 is live in this Redis"}},
		{2 * minAnomalyAge, []string{"b.1", "c.1", "a.4"}, []Member{in("b.1", Ready), in("a.4", Draining)}, nil},
		{3 * minAnomalyAge, []string{"b.1"}, []Member{in("b.1", Ready)}, nil},
	} {
		reported := c.check(start.Add(step.after), step.living, step.members)
		if !slices.EqualFunc(reported, step.want, strings.Contains) {
			t.Errorf("step %d reported %q, want %q", n, reported, step.want)
		}
		if n == 3 && len(c.Troubles()) != 1 || n == 4 && len(c.Troubles()) != 0 {
			t.Errorf("step %d leaves %q", n, c.Troubles())
		}
	}
}

// A network split, and nodes that start behind it, are not mistaken for another cluster.
func TestSecondClusterVersusNetworkSplit(t *testing.T) {
	now := time.Now()
	in := func(ids ...string) (list []Member) {
		for _, id := range ids {
			list = append(list, Member{Name: NameOf(id), Incarnation: id, State: Ready})
		}
		return list
	}
	c := NewAudit("a.5", slog.New(slog.DiscardHandler), setting.Spelling{})
	check := func(living []string, members []Member) (reported []string) {
		for range 7 {
			reported = append(reported, c.check(now, living, members)...)
			now = now.Add(time.Second)
		}
		return reported
	}
	if reported := check([]string{"b.1", "c.1"}, in("b.1", "c.1")); len(reported) != 0 {
		t.Errorf("healthy cluster: reported %q", reported)
	}
	reported := check([]string{"b.2", "c.1", "d.1"}, in("b.1")) // b restarts, and d is new
	if len(reported) != 3 || strings.Contains(strings.Join(reported, ""), "TWO CLUSTERS") || c.Strangers() != 0 {
		t.Errorf("network split: reported %q", reported)
	}
	check([]string{"b.2", "c.1", "d.1"}, in("b.2", "c.1", "d.1"))
	strangers := []string{"b.2", "c.1", "x.1", "y.1"}
	if reported := check(strangers, in("b.2", "c.1")); len(reported) != 2 || !strings.Contains(reported[0], "TWO CLUSTERS") || c.Strangers() != 2 {
		t.Errorf("second cluster: reported %q", reported)
	}
	now = now.Add(reportInterval)
	if reported := check(strangers, in("b.2", "c.1")); len(reported) != 2 {
		t.Errorf("later: reported %q", reported)
	}
}
