package gossip

import (
	"context"
	"encoding/json"
	"net/netip"
	"strings"

	"github.com/hashicorp/memberlist"

	"github.com/weftsync/weft/cluster/internal/format"
	"github.com/weftsync/weft/internal/driver"
	"github.com/weftsync/weft/internal/flow"
)

// meta is what the gossip carries about a node besides its address.
type meta struct {
	// Format is the version of this struct. Every version includes Newest, the newest version that
	// the node reads.
	Format string `json:"format"`
	Newest int    `json:"newest"`

	Name      string           `json:"name"`
	State     State            `json:"state"`
	Requested driver.NodeState `json:"held,omitempty"`
	Peer      string           `json:"peer"`
	Boot      int64            `json:"boot"` // µs since 1970
	// Sockets is the node's approximate socket count.
	Sockets *int64 `json:"sockets"`
	About
}

func (m *Membership) encode(s State, requested driver.NodeState, sockets int64) []byte {
	all := meta{format.Text(m.config.Version()), m.config.Newest, m.config.Name, s, requested, m.peer, m.boot, &sockets, m.config.About()}
	for {
		b, err := json.Marshal(all)
		if err != nil {
			panic(err) // strings and a number
		}
		switch {
		case len(b) <= memberlist.MetaMaxSize:
			return b
		case len(all.About.Version) > shortVersion:
			all.About.Version = all.About.Version[:shortVersion]
		case all.NoKeys || all.Scarce || all.Wanted != 0: // Join has checked that the rest fits
			all.NoKeys, all.Scarce, all.Wanted = false, false, 0
		default:
			return b
		}
	}
}

// delegate supplies this node's metadata to memberlist.
type delegate Membership

func (d *delegate) NodeMeta(int) []byte {
	m := (*Membership)(d)
	m.mu.Lock()
	s, requested, sockets := m.state, m.requested, m.sockets
	m.mu.Unlock()
	meta := m.encode(s, requested, sockets)
	m.mu.Lock()
	m.offered = string(meta)
	m.mu.Unlock()
	return meta
}

// NotifyMsg handles messages sent directly to this node.
func (d *delegate) NotifyMsg(b []byte) {
	if string(b) == declaredDead+d.config.Incarnation && d.config.DeclaredDead != nil {
		d.config.DeclaredDead()
	}
}
func (*delegate) GetBroadcasts(int, int) [][]byte { return nil }
func (*delegate) LocalState(bool) []byte          { return nil }
func (*delegate) MergeRemoteState([]byte, bool)   {}

// declaredDead begins the message for an incarnation that was declared dead.
const declaredDead = "declared dead: "

// NotifyDead notifies a node that it was declared dead, if it is still in the gossip. It does not
// block, and the message may be lost.
func (m *Membership) NotifyDead(incarnation string) {
	m.mu.Lock()
	to, lives := m.alive[incarnation]
	m.mu.Unlock()
	if !lives {
		return
	}
	if err := m.list.SendToAddress(memberlist.Address{Addr: to.at.String(), Name: incarnation}, []byte(declaredDead+incarnation)); err != nil {
		m.logger.Debug("a node was not told that it was declared dead", "peer", incarnation, "error", err)
	}
}

// events maintains the member table. memberlist has its own, but hands out pointers to entries that
// it keeps modifying.
type events Membership

func (e *events) NotifyJoin(n *memberlist.Node)   { e.put(n) }
func (e *events) NotifyUpdate(n *memberlist.Node) { e.put(n) }

func (e *events) NotifyLeave(n *memberlist.Node) {
	m := (*Membership)(e)
	m.mu.Lock()
	delete(m.alive, n.Name)
	m.mu.Unlock()
	m.notify()
	flow.Wake(m.lost)
}

func (e *events) put(n *memberlist.Node) {
	m := (*Membership)(e)
	ip, _ := netip.AddrFromSlice(n.Addr)
	a := knownMember{at: netip.AddrPortFrom(ip.Unmap(), n.Port)}
	var meta meta
	err := json.Unmarshal(n.Meta, &meta)
	if err == nil {
		_, err = format.Parse(meta.Format)
	}
	if err == nil && meta.State.valid() && strings.HasPrefix(n.Name, meta.Name+".") {
		a.ok = true
		a.Member = Member{meta.Name, n.Name, meta.State, meta.Peer, -1, meta.Newest, meta.About, meta.Requested}
		a.About.Boot = meta.Boot
		if meta.Sockets != nil && *meta.Sockets >= 0 {
			a.Sockets = *meta.Sockets
		}
		if m.config.Keyring == nil && !sameMachine(a.Peer, a.at.Addr()) {
			a.Peer = "" // otherwise anyone could make the nodes connect anywhere
		}
	} else {
		m.logger.Log(context.Background(), m.memberlistLog.warning(), "ignoring a gossip member that is not a Weft node or runs another version", "peer", n.Name, "addr", a.at.String(), "error", err)
	}
	m.mu.Lock()
	before := m.alive[n.Name]
	m.alive[n.Name] = a
	if n.Name == m.config.Incarnation {
		m.advertised = string(n.Meta)
	}
	m.mu.Unlock()
	if before.Sockets, before.About = a.Sockets, a.About; before != a { // counts alone wake nobody
		m.notify()
	}
}

// sameMachine reports whether the host of address (host:port) is ip.
func sameMachine(address string, ip netip.Addr) bool {
	at, err := netip.ParseAddrPort(address)
	return err == nil && at.Addr().Unmap() == ip.Unmap()
}

func (m *Membership) notify() { flow.Wake(m.signal) }
