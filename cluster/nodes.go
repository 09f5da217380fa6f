package cluster

import (
	"context"
	"time"

	"github.com/weftsync/weft/cluster/internal/gossip"
	"github.com/weftsync/weft/internal/driver"
)

func (i *incarnation) about() gossip.About {
	return gossip.About{
		Rooms: i.stats.owner.Rooms.Sum(), Partitions: i.ownership.Partitions(), Version: i.config.Version,
		NoKeys: i.lacksKeys(), Scarce: i.isScarce(), Wanted: i.Headroom.Wanted(),
	}
}

// isScarce reports whether edges should request admission before they make this node load a room.
func (i *incarnation) isScarce() bool { return i.config.env.Memory.Excess() > 0 }

// countAnnouncer gossips a node's room and partition counts when they change significantly, whether it has keys, whether
// its memory is scarce, and how much space it waits for in Redis.
type countAnnouncer struct {
	inc *incarnation
	at  time.Time
}

func newCountAnnouncer(i *incarnation) *countAnnouncer { return &countAnnouncer{inc: i} }

func (c *countAnnouncer) announce() {
	now, shown := c.inc.about(), c.inc.gossip.Advertised()
	changed := now.Partitions != shown.Partitions || now.NoKeys != shown.NoKeys || now.Scarce != shown.Scarce ||
		now.Wanted != shown.Wanted || isSignificantChange(now.Rooms, shown.Rooms)
	urgent := now.Scarce && !shown.Scarce || now.Wanted > shown.Wanted
	if !changed || time.Since(c.at) < minAnnounceInterval && !urgent {
		return
	}
	c.at = time.Now()
	_ = c.inc.gossip.Rebroadcast() // if it had no effect, the next call repeats it
}

// Nodes lists the cluster's nodes, sorted by id. The data comes from the gossip and is a few
// seconds old.
func (n *Node) Nodes(context.Context) ([]driver.NodeInfo, error) {
	i := n.current.Load()
	var list []driver.NodeInfo
	for _, m := range i.members() {
		if m.State == gossip.Joining {
			continue
		}
		about, sockets := m.About, max(0, m.Sockets)
		if m.Incarnation == i.ID {
			boot := about.Boot
			about, sockets = i.about(), i.edge.Sessions()
			about.Boot = boot
		}
		list = append(list, driver.NodeInfo{
			ID: m.Incarnation, Name: m.Name, State: m.DisplayState(), Sockets: sockets, Rooms: about.Rooms,
			Partitions: about.Partitions, Version: about.Version, StartedAt: time.UnixMicro(about.Boot).UTC(),
		})
	}
	return list, nil
}
