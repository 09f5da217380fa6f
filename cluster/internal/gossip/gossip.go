package gossip

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log"
	"log/slog"
	"math"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/memberlist"

	"github.com/weftsync/weft/cluster/internal/format"
	"github.com/weftsync/weft/internal/driver"
	"github.com/weftsync/weft/internal/observe/overload"
)

// Config configures [Join]. A [room.ConfigError] names the corresponding field of cluster.Config.
type Config struct {
	Name          string              // node name
	Incarnation   string              // name + "." + a suffix unique to this run
	Listen        string              // host:port or :port, for TCP and UDP; port 0: any
	Advertise     string              // host or host:port; empty: chosen by machine.advertised
	Keyring       *memberlist.Keyring // nil: no encryption
	Join          []string
	PeerPort      uint16 // port of the death watch
	PeerAdvertise string // IP or IP:port; defaults to Advertise's IP and PeerPort
	Logger        *slog.Logger
	Rejoin        time.Duration   // how often to look for others, zero: 10 s
	Newest        int             // the newest version of shared formats that this node reads
	Version       func() int      // format version of this node's metadata; nil: the newest
	About         func() About    // details for operators; nil: none
	DeclaredDead  func()          // called when another node reports this one declared dead; must not block
	Load          *overload.Gauge // may be nil

	lookup lookupFunc // nil: the system's resolver
}

const (
	updateTimeout        = time.Second
	leaveTimeout         = time.Second / 2 // leaving takes up to 300 ms, unless all nodes leave at once
	streamTimeout        = 3 * time.Second
	bindAttempts         = 10 // to find a port that is free for TCP and for UDP
	updateAttempts       = 3
	maxWarningsPerMinute = 20 // limits memberlist's warnings
)

// Membership is a node's gossip view of the running nodes, including itself. It is not
// authoritative: nodes may disagree for a while, and a node reported as gone may only be cut off.
type Membership struct {
	config        Config // immutable
	logger        *slog.Logger
	memberlistLog *logWriter
	list          *memberlist.Memberlist
	names         joinNames
	self          netip.AddrPort // as advertised
	peer          string         // where the others reach the death watch
	bound         netip.AddrPort
	boot          int64
	signal        chan struct{}
	lost          chan struct{}   // signals that a member is gone
	ctx           context.Context // cancels joins and outgoing connections
	cancel        context.CancelFunc
	joins         sync.WaitGroup

	updating sync.Mutex // one announcement, Leave or Close at a time
	closed   bool       // guarded by updating

	mu        sync.Mutex
	state     State
	requested driver.NodeState // see [Member]
	sockets   int64
	alive     map[string]knownMember // by incarnation
	outcome   map[string]string      // of the last round of joins, "" for success

	offered    string // the metadata that memberlist last asked for
	advertised string // the metadata that memberlist has for this node
}

type knownMember struct {
	Member
	at netip.AddrPort // its gossip address
	ok bool           // its meta is valid
}

// Join starts listening and joins the nodes it finds; ctx bounds only that first attempt. Finding
// no node is not an error: the search continues in the background. Every error names the config
// field at fault.
func Join(ctx context.Context, c Config) (*Membership, error) {
	c.Rejoin = cmp.Or(c.Rejoin, rejoinInterval)
	if c.lookup == nil {
		c.lookup = lookupHost
	}
	if c.Version == nil {
		c.Version = func() int { return format.Newest }
	}
	if c.About == nil {
		c.About = func() About { return About{} }
	}
	c.Logger = cmp.Or(c.Logger, slog.New(slog.DiscardHandler))
	listen, err := ListenAddress(c.Listen)
	if err != nil {
		return nil, err
	}
	names, err := parseJoin(c.Join, c.lookup)
	if err != nil {
		return nil, err
	}
	advertise, err := advertiseAddress(ctx, c.Advertise, listen, names)
	if err != nil {
		return nil, err
	}

	m := &Membership{
		config: c,
		logger: c.Logger,
		names:  names,
		boot:   time.Now().UnixMicro(),
		signal: make(chan struct{}, 1),
		lost:   make(chan struct{}, 1),
		state:  Joining,
		alive:  make(map[string]knownMember),
	}
	if m.peer, err = peerAddress(c.PeerAdvertise, advertise.Addr(), c.PeerPort); err != nil {
		return nil, err
	}
	if c.Keyring == nil && m.peer != "" && !sameMachine(m.peer, advertise.Addr()) {
		return nil, badField("PeerAdvertise", "differs from the gossip IP address, %s: the other nodes connect there only if the gossip has a key", advertise.Addr())
	}
	if n := len(m.encode(Draining, driver.NodeCordoned, math.MaxInt64)); n > memberlist.MetaMaxSize {
		return nil, badField("NodeName", "is too long: a node's gossip metadata is limited to %d bytes, and this has %d", memberlist.MetaMaxSize, n)
	}
	m.memberlistLog = &logWriter{logger: c.Logger, load: c.Load}
	logger := log.New(m.memberlistLog, "", 0)
	listening, err := bind(listen, logger)
	if err != nil {
		return nil, err
	}
	m.bound = netip.AddrPortFrom(listen.Addr(), uint16(listening.GetAutoBindPort()))
	m.self = netip.AddrPortFrom(advertise.Addr(), cmp.Or(advertise.Port(), m.bound.Port()))
	m.ctx, m.cancel = context.WithCancel(context.Background())
	t := &transport{NetTransport: listening, ctx: m.ctx, encrypted: c.Keyring != nil}
	t.start()
	config := m.listConfig(t, logger)
	if m.list, err = memberlist.Create(config); err != nil {
		m.cancel()
		return nil, errors.Join(temporaryBadField("GossipListen", "cannot be used by the gossip: %w", err), config.Transport.Shutdown())
	}

	outcome, reached := m.join(ctx)
	if ctx.Err() == nil {
		m.report(outcome)
	}
	m.joins.Go(func() { m.rejoin(reached) })
	return m, nil
}

// listConfig returns memberlist's LAN configuration, tuned to detect a death in about a second
// instead of seven.
func (m *Membership) listConfig(t memberlist.Transport, logger *log.Logger) *memberlist.Config {
	c := memberlist.DefaultLANConfig()
	// memberlist rejects a known name at a new address, as when a crashed node comes back. An
	// incarnation never comes back.
	c.Name = m.config.Incarnation
	c.Transport = t
	c.AdvertiseAddr = m.self.Addr().String()
	c.AdvertisePort = int(m.self.Port())
	c.Keyring = m.config.Keyring
	c.Delegate = (*delegate)(m)
	c.Events = (*events)(m)
	c.Logger = logger
	c.ProbeInterval = 200 * time.Millisecond
	c.ProbeTimeout = 100 * time.Millisecond
	c.SuspicionMult = 3
	c.SuspicionMaxTimeoutMult = 2
	c.GossipInterval = 50 * time.Millisecond
	// Below 10 members, this is how often each passes an update on. With the default of 4, updates often miss a node.
	c.RetransmitMult = 6
	// A full state exchange makes up for lost packets.
	c.PushPullInterval = 10 * time.Second
	// For this long a member is still notified of its death and can refute it.
	c.GossipToTheDeadTime = 3 * m.config.Rejoin
	// A node that does not answer must not hold up the others for long.
	c.TCPTimeout = streamTimeout
	c.EnableCompression = false // packets of a few hundred bytes
	return c
}

// Changed returns a channel that receives a value after [Membership.Members] changes. Changes are
// coalesced. The channel is never closed.
func (m *Membership) Changed() <-chan struct{} { return m.signal }

// Members returns the nodes known to be running, sorted by incarnation. It includes this node until
// it leaves.
func (m *Membership) Members() []Member {
	m.mu.Lock()
	defer m.mu.Unlock()
	list := make([]Member, 0, len(m.alive))
	for _, a := range m.alive {
		if a.ok {
			list = append(list, a.Member)
		}
	}
	slices.SortFunc(list, func(a, b Member) int { return cmp.Compare(a.Incarnation, b.Incarnation) })
	return list
}

// Address is where the others reach this node's gossip.
func (m *Membership) Address() netip.AddrPort { return m.self }

// ErrClosed is returned by updates after [Membership.Leave] or [Membership.Close].
var ErrClosed = errors.New("the node has left the gossip")

// AnnounceState broadcasts the state that this node was asked to enter. It returns once the first nodes have
// been notified, normally within half a second. After [Membership.Retire] it does nothing.
func (m *Membership) AnnounceState(s driver.NodeState) error {
	if s == driver.NodeActive {
		return m.announce(Ready, "")
	}
	return m.announce(Draining, s)
}

// Retire broadcasts that this incarnation is about to end and will take no more partitions. That is
// final. It returns when [Membership.AnnounceState] would.
func (m *Membership) Retire() error { return m.announce(Draining, "") }

// AdvertisedState returns the state that this node advertises.
func (m *Membership) AdvertisedState() driver.NodeState {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.alive[m.config.Incarnation].DisplayState()
}

// Advertised returns the details that this node advertises. Every kind of announcement renews them.
func (m *Membership) Advertised() About { return m.About(m.config.Incarnation) }

// About returns the details that an incarnation advertises. They are zero if it is not in the gossip.
func (m *Membership) About(incarnation string) About {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.alive[incarnation].About
}

func (m *Membership) announce(s State, requested driver.NodeState) error {
	m.updating.Lock()
	defer m.updating.Unlock()
	if m.closed {
		return ErrClosed
	}
	m.mu.Lock()
	if m.state == Draining && m.requested == "" { // retired
		m.mu.Unlock()
		return nil
	}
	m.state, m.requested = s, requested
	m.mu.Unlock()
	var err error
	for range updateAttempts {
		if err = m.updateLocked(); err == nil {
			return nil
		}
	}
	return fmt.Errorf("announcing by gossip that this node is %s: %w", s, err)
}

// updateLocked broadcasts this node's metadata. It fails only if the update had no effect, as when another node
// reported this one as suspect at the same moment. A timeout, which is usual in a large cluster, is no failure:
// the update stays queued, and a repeat would only add to the queue. The caller holds m.updating.
func (m *Membership) updateLocked() error {
	err := m.list.UpdateNode(updateTimeout)
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.advertised == m.offered {
		return nil
	}
	return cmp.Or(err, errors.New("the update was not accepted"))
}

// Rebroadcast rebroadcasts this node's current metadata in the current format version.
func (m *Membership) Rebroadcast() error {
	m.updating.Lock()
	defer m.updating.Unlock()
	if m.closed {
		return ErrClosed
	}
	return m.updateLocked()
}

// SetSockets broadcasts this node's socket count, which reaches all nodes eventually.
func (m *Membership) SetSockets(n int64) error {
	m.updating.Lock()
	defer m.updating.Unlock()
	if m.closed {
		return ErrClosed
	}
	m.mu.Lock()
	m.sockets = n
	m.mu.Unlock()
	return m.updateLocked()
}

// Leave announces that this node is leaving, then closes. If ctx is done or half a second passes
// before any node has heard, it closes anyway and returns an error.
func (m *Membership) Leave(ctx context.Context) error {
	m.updating.Lock()
	defer m.updating.Unlock()
	if m.closed {
		return nil
	}
	m.cancel() // or a join would hold this up
	m.joins.Wait()
	timeout := leaveTimeout
	if deadline, ok := ctx.Deadline(); ok {
		timeout = min(timeout, time.Until(deadline))
	}
	if ctx.Err() != nil {
		timeout = 0
	}
	err := m.list.Leave(max(timeout, time.Millisecond))
	if err != nil {
		err = fmt.Errorf("leaving the gossip: %w", err)
	}
	return errors.Join(err, m.shutdownLocked())
}

// Close stops without an announcement, like a crash. The other nodes notice on their own.
func (m *Membership) Close() error {
	m.updating.Lock()
	defer m.updating.Unlock()
	if m.closed {
		return nil
	}
	m.cancel()
	m.joins.Wait()
	return m.shutdownLocked()
}

// shutdownLocked frees the port. memberlist's work in progress ends soon after: a probe within two
// seconds, a connection within streamTimeout.
func (m *Membership) shutdownLocked() error {
	m.closed = true
	return m.list.Shutdown()
}
