package gossip

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"runtime"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/hashicorp/memberlist"

	"github.com/weftsync/weft/cluster/internal/clustertest"
	"github.com/weftsync/weft/cluster/internal/replog"
	"github.com/weftsync/weft/internal/driver"
	"github.com/weftsync/weft/internal/testutil/poll"
)

// gossipNode starts a node on loopback, to be closed at the end of the test.
func gossipNode(t *testing.T, c Config) *Membership {
	t.Helper()
	m, err := Join(t.Context(), onLoopback(c))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := m.Close(); err != nil {
			t.Errorf("closing %s: %v", c.Incarnation, err)
		}
	})
	return m
}

func onLoopback(c Config) Config {
	if c.Listen == "" {
		c.Listen = "127.0.0.1:0"
	}
	if c.Name == "" {
		c.Name, _, _ = strings.Cut(c.Incarnation, ".")
	}
	return c
}

// awaitMembers waits until m knows exactly the given members, each written as "incarnation state",
// and returns how long that took.
func awaitMembers(t *testing.T, m *Membership, want ...string) time.Duration {
	t.Helper()
	start := time.Now()
	late := time.After(15 * time.Second)
	for {
		var got []string
		for _, o := range m.Members() {
			got = append(got, o.Incarnation+" "+string(o.State))
		}
		if slices.Equal(got, want) {
			return time.Since(start)
		}
		select {
		case <-m.Changed():
		case <-late:
			t.Fatalf("%s knows %v, want %v", m.config.Incarnation, got, want)
		}
	}
}

// receive waits for a value that must arrive.
func receive[T any](t *testing.T, from <-chan T) {
	t.Helper()
	select {
	case <-from:
	case <-time.After(15 * time.Second):
		t.Fatal("condition not met within 15 s")
	}
}

func TestMembersJoinAndGossipState(t *testing.T) {
	clustertest.NoLeaks(t)
	a := gossipNode(t, Config{Incarnation: "a.1", PeerPort: 4711})
	awaitMembers(t, a, "a.1 joining") // being alone is not an error
	b := gossipNode(t, Config{Incarnation: "b.1", PeerPort: 4711, PeerAdvertise: "127.0.0.1:1", Join: []string{a.Address().String()}})
	c := gossipNode(t, Config{Incarnation: "c.1", Join: []string{b.Address().String()}})
	for _, m := range []*Membership{a, b, c} {
		awaitMembers(t, m, "a.1 joining", "b.1 joining", "c.1 joining")
	}
	if err := b.AnnounceState(driver.NodeActive); err != nil {
		t.Fatal(err)
	}
	for _, m := range []*Membership{a, b, c} {
		awaitMembers(t, m, "a.1 joining", "b.1 ready", "c.1 joining")
	}
	if err := errors.Join(b.Retire(), b.AnnounceState(driver.NodeActive)); err != nil {
		t.Fatal(err)
	}
	if shown := b.AdvertisedState(); shown != driver.NodeDraining {
		t.Fatalf("a retired node is %s again", shown)
	}
	for _, m := range []*Membership{a, b, c} {
		awaitMembers(t, m, "a.1 joining", "b.1 draining", "c.1 joining")
	}
	list := c.Members()
	if list[0].Peer != "127.0.0.1:4711" || list[1].Peer != "127.0.0.1:1" || list[0].Name != "a" {
		t.Errorf("c knows %+v", list)
	}

	leaving := time.Now()
	if err := b.Leave(t.Context()); err != nil {
		t.Errorf("leaving: %v", err)
	}
	awaitMembers(t, a, "a.1 joining", "c.1 joining")
	left := time.Since(leaving)
	awaitMembers(t, c, "a.1 joining", "c.1 joining")
	if err := c.Close(); err != nil {
		t.Errorf("closing: %v", err)
	}
	crashed := awaitMembers(t, a, "a.1 joining")
	t.Logf("a heard of b's leaving within %v, and of c's crash within %v", left, crashed)

	if err := b.AnnounceState(driver.NodeActive); !errors.Is(err, ErrClosed) {
		t.Errorf("a closed node's state: %v", err)
	}
	for range 2 { // any number of times, in any order
		if err := errors.Join(c.Close(), c.Leave(t.Context()), b.Leave(t.Context()), b.Close()); err != nil {
			t.Error(err)
		}
	}
}

// A node that crashed may be back before anybody noticed, at its old address
// or at another.
func TestMemberRejoinsAsNewIncarnation(t *testing.T) {
	for _, same := range []bool{true, false} {
		t.Run(fmt.Sprintf("same port %v", same), func(t *testing.T) {
			clustertest.NoLeaks(t)
			a := gossipNode(t, Config{Incarnation: "a.1"})
			b := gossipNode(t, Config{Incarnation: "b.1", Join: []string{a.Address().String()}})
			awaitMembers(t, a, "a.1 joining", "b.1 joining")
			c := Config{Incarnation: "b.2", Join: []string{a.Address().String()}}
			if same {
				c.Listen = b.Address().String()
			}
			if err := b.Close(); err != nil {
				t.Fatal(err)
			}
			again := gossipNode(t, c)
			if same != (again.Address() == b.Address()) {
				t.Fatalf("back at %v, was at %v", again.Address(), b.Address())
			}
			if err := again.AnnounceState(driver.NodeActive); err != nil {
				t.Fatal(err)
			}
			awaitMembers(t, a, "a.1 joining", "b.2 ready")
			awaitMembers(t, again, "a.1 joining", "b.2 ready")
		})
	}
}

func TestMemberNewestIncarnationWins(t *testing.T) {
	got := NewestOf([]Member{
		{Name: "a", Incarnation: "a.1"}, {Name: "a", Incarnation: "a.9"},
		{Name: "b", Incarnation: "b.2"}, {Name: "b", Incarnation: "b.1"},
	})
	if len(got) != 2 || got["a"].Incarnation != "a.9" || got["b"].Incarnation != "b.2" {
		t.Errorf("the newest are %+v", got)
	}
}

func keyring(t *testing.T, keys ...string) *memberlist.Keyring {
	t.Helper()
	ring, err := Keyring(keys)
	if err != nil {
		t.Fatal(err)
	}
	return ring
}

func TestMembersNeedTheKey(t *testing.T) {
	clustertest.NoLeaks(t)
	var log clustertest.Log
	a := gossipNode(t, Config{Incarnation: "a.1", Keyring: keyring(t, clustertest.GossipKey(1)), Logger: log.Logger()})
	join := []string{a.Address().String()}
	wrong := gossipNode(t, Config{Incarnation: "wrong.1", Keyring: keyring(t, clustertest.GossipKey(2)), Join: join, Logger: log.Logger()})
	none := gossipNode(t, Config{Incarnation: "none.1", Join: join, Logger: log.Logger()})
	right := gossipNode(t, Config{Incarnation: "b.1", Keyring: keyring(t, clustertest.GossipKey(1)), Join: join, Logger: log.Logger()})
	awaitMembers(t, a, "a.1 joining", "b.1 joining")
	awaitMembers(t, right, "a.1 joining", "b.1 joining")
	awaitMembers(t, wrong, "wrong.1 joining")
	awaitMembers(t, none, "none.1 joining")
	if n := log.Count("cannot reach a node to join"); n < 2 {
		t.Errorf("two nodes were refused, but %d logged it", n)
	}
	for _, b := range []byte{1, 2} {
		if log.Count(clustertest.GossipKey(b)) > 0 || log.Count(clustertest.GossipKey(b)[:12]) > 0 {
			t.Error("a key is in the log")
		}
	}
}

// dns is a resolver whose answers can change.
type dns struct {
	mu    sync.Mutex
	ips   []netip.Addr
	asked chan struct{}
}

func (d *dns) lookup(ctx context.Context, _ string) ([]netip.Addr, error) {
	select {
	case d.asked <- struct{}{}:
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	if len(d.ips) == 0 {
		return nil, errors.New("no such host")
	}
	return slices.Clone(d.ips), nil
}

func (d *dns) set(ips ...netip.Addr) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.ips = ips
}

// Join names are resolved repeatedly, so a node is found even if its address appears later. Each
// failure is logged once.
func TestMemberDiscoveryRepeats(t *testing.T) {
	if runtime.GOOS == "darwin" {
		t.Skip("macOS has no loopback address 127.0.0.2")
	}
	clustertest.NoLeaks(t)
	a := gossipNode(t, Config{Incarnation: "a.1", Listen: "127.0.0.2:0"})
	resolver := &dns{asked: make(chan struct{}, 1)}
	var log clustertest.Log
	b := gossipNode(t, Config{
		Incarnation: "b.1", Logger: log.Logger(), lookup: resolver.lookup, Rejoin: 50 * time.Millisecond,
		Listen: fmt.Sprintf("127.0.0.3:%d", a.Address().Port()),
		Join:   []string{fmt.Sprintf("weft:%d", a.Address().Port())},
	})
	for range 5 {
		receive(t, resolver.asked)
	}
	if n := log.Count("cannot reach a node to join"); n != 1 {
		t.Errorf("an unresolvable name was logged %d times", n)
	}
	awaitMembers(t, b, "b.1 joining")

	// One of the three addresses is unused, and one is b's own.
	resolver.set(netip.MustParseAddr("127.0.0.4"), b.Address().Addr(), a.Address().Addr())
	more := make(chan struct{})
	go func() {
		for i := 0; ; i++ {
			select {
			case <-resolver.asked:
			case <-b.ctx.Done():
				return
			}
			if i == 5 {
				close(more) // the earlier rounds have been logged by now
			}
		}
	}()
	awaitMembers(t, b, "a.1 joining", "b.1 joining")
	awaitMembers(t, a, "a.1 joining", "b.1 joining")
	receive(t, more)
	if n := log.Count("a previously unreachable join address is now reachable"); n != 1 {
		t.Errorf("the name's recovery was logged %d times", n)
	}
	if at := b.Address().String(); log.Count("addr="+at) > 0 || log.Count("with:  "+at) > 0 {
		t.Errorf("it tried to join itself at %s", at)
	}
	if n := log.Count("addr=127.0.0.4"); n != 1 {
		t.Errorf("the unreachable address was logged %d times", n)
	}
}

// As after a partition, when each side has long forgotten the other.
func TestMembersRetryUnreachableSeeds(t *testing.T) {
	clustertest.NoLeaks(t)
	a := gossipNode(t, Config{Incarnation: "a.1"})
	later := clustertest.FreeAddr(t)
	b := gossipNode(t, Config{Incarnation: "b.1", Join: []string{a.Address().String(), later}, Rejoin: 50 * time.Millisecond})
	awaitMembers(t, b, "a.1 joining", "b.1 joining")
	// c does not know about b, so b must find c.
	c := gossipNode(t, Config{Incarnation: "c.1", Listen: later})
	awaitMembers(t, c, "a.1 joining", "b.1 joining", "c.1 joining")
	awaitMembers(t, a, "a.1 joining", "b.1 joining", "c.1 joining")
}

// wire is a proxy in front of a node. The node advertises the wire's address, and the wire forwards
// traffic unless it is cut.
type wire struct {
	addr string
	up   atomic.Bool
}

func newWire(t *testing.T) (w *wire, connect func(node netip.AddrPort)) {
	t.Helper()
	w = &wire{}
	w.up.Store(true)
	var tcp net.Listener
	var udp net.PacketConn
	for range bindAttempts {
		var err error
		if tcp, err = net.Listen("tcp", "127.0.0.1:0"); err != nil {
			t.Fatal(err)
		}
		w.addr = tcp.Addr().String()
		if udp, err = net.ListenPacket("udp", w.addr); err == nil {
			break
		}
		tcp.Close()
		if !errors.Is(err, syscall.EADDRINUSE) {
			t.Fatal(err)
		}
	}
	var all sync.WaitGroup
	t.Cleanup(func() {
		tcp.Close()
		udp.Close()
		all.Wait()
	})
	return w, func(node netip.AddrPort) {
		all.Go(func() {
			buf := make([]byte, 65536)
			for {
				n, _, err := udp.ReadFrom(buf)
				if err != nil {
					return
				}
				if w.up.Load() {
					udp.WriteTo(buf[:n], net.UDPAddrFromAddrPort(node))
				}
			}
		})
		all.Go(func() {
			for {
				from, err := tcp.Accept()
				if err != nil {
					return
				}
				to, err := net.Dial("tcp", node.String())
				if err != nil || !w.up.Load() {
					from.Close()
					continue
				}
				all.Go(func() { io.Copy(to, from); to.Close() })
				all.Go(func() { io.Copy(from, to); from.Close() })
			}
		})
	}
}

// After a network split so long that each side has forgotten the other, the periodic rejoin
// reunites them.
func TestMembersRejoinAfterNetworkSplit(t *testing.T) {
	clustertest.NoLeaks(t)
	wa, connectA := newWire(t)
	wb, connectB := newWire(t)
	const rejoin = 100 * time.Millisecond
	a := gossipNode(t, Config{Incarnation: "a.1", Advertise: wa.addr, Rejoin: rejoin})
	connectA(a.bound)
	host, port, _ := net.SplitHostPort(wa.addr)
	resolver := &dns{asked: make(chan struct{}, 1), ips: []netip.Addr{netip.MustParseAddr(host)}}
	b := gossipNode(t, Config{Incarnation: "b.1", Advertise: wb.addr, Rejoin: rejoin, lookup: resolver.lookup, Join: []string{"weft:" + port}})
	connectB(b.bound)
	rounds := make(chan struct{})
	go func() {
		for {
			select {
			case <-resolver.asked:
			case <-b.ctx.Done():
				return
			}
			select {
			case rounds <- struct{}{}:
			default:
			}
		}
	}()
	awaitMembers(t, a, "a.1 joining", "b.1 joining")
	awaitMembers(t, b, "a.1 joining", "b.1 joining")

	wa.up.Store(false)
	wb.up.Store(false)
	awaitMembers(t, a, "a.1 joining")
	awaitMembers(t, b, "b.1 joining")
	if err := a.AnnounceState(driver.NodeActive); err != nil { // nobody hears it
		t.Fatal(err)
	}
	for range 12 { // more than three times rejoin, after which the dead are forgotten
		receive(t, rounds)
	}
	wa.up.Store(true)
	wb.up.Store(true)
	t.Logf("they met again after %v", max(awaitMembers(t, a, "a.1 ready", "b.1 joining"), awaitMembers(t, b, "a.1 ready", "b.1 joining")))
}

func TestMemberSettings(t *testing.T) {
	clustertest.NoLeaks(t)
	taken, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer taken.Close()
	for _, c := range []struct {
		Config
		want string
	}{
		{Config{Listen: "here"}, "GossipListen is not an address"},
		{Config{Listen: "127.0.0.1:x"}, "GossipListen is not an address"},
		{Config{Listen: taken.Addr().String()}, "GossipListen cannot be listened on"},
		{Config{Listen: "203.0.113.77:0"}, "GossipListen cannot be listened on"},
		{Config{Advertise: "weft"}, "GossipAdvertise is not the IP address"},
		{Config{Advertise: "0.0.0.0"}, "GossipAdvertise is not the IP address"},
		{Config{Advertise: "10.0.0.1:99999"}, "GossipAdvertise is not the IP address"},
		{Config{PeerAdvertise: "0.0.0.0:1"}, "PeerAdvertise is not the IP address"},
		{Config{Join: []string{"weft:x"}}, "Join has an entry that is not an address with a port"},
		{Config{Name: strings.Repeat("n", 500)}, "NodeName is too long"},
	} {
		c.Incarnation = "a.1"
		m, err := Join(t.Context(), onLoopback(c.Config))
		if err == nil {
			m.Close()
			t.Errorf("no error with %q", c.want)
		} else if !strings.HasPrefix(err.Error(), "cluster.Config."+c.want) {
			t.Errorf("the error is %q, want it to begin with %q", err, c.want)
		}
	}
}

func TestMemberAdvertises(t *testing.T) {
	clustertest.NoLeaks(t)
	m := gossipNode(t, Config{Incarnation: "a.1", Advertise: "10.1.2.3:99", PeerPort: 5})
	if got := m.Address().String(); got != "10.1.2.3:99" {
		t.Errorf("it advertises %s", got)
	}
	if got := m.Members()[0].Peer; got != "10.1.2.3:5" {
		t.Errorf("its peer address is %s", got)
	}
	m = gossipNode(t, Config{Incarnation: "c.1", PeerPort: 5, PeerAdvertise: "10.4.5.6", Keyring: keyring(t, clustertest.GossipKey(1))})
	if got := m.Members()[0].Peer; got != "10.4.5.6:5" {
		t.Errorf("its peer address is %s", got)
	}
	m = gossipNode(t, Config{Incarnation: "b.1", Listen: ":0", Advertise: "10.1.2.3"})
	if got := m.Address(); got.Addr().String() != "10.1.2.3" || got.Port() != m.bound.Port() || got.Port() == 0 {
		t.Errorf("it advertises %s", got)
	}
}

// Programs other than Weft may reach a cluster's gossip.
func TestMemberWithForeignMeta(t *testing.T) {
	clustertest.NoLeaks(t)
	a := gossipNode(t, Config{Incarnation: "a.1"})
	b := gossipNode(t, Config{Incarnation: "b.1", Name: "c", Join: []string{a.Address().String()}})

	config := memberlist.DefaultLANConfig()
	config.Name, config.BindAddr, config.BindPort = "d.1", "127.0.0.1", 0
	config.EnableCompression, config.LogOutput = false, io.Discard
	d, err := memberlist.Create(config) // which has no meta
	if err != nil {
		t.Fatal(err)
	}
	defer d.Shutdown()
	if _, err := d.Join([]string{a.Address().String()}); err != nil {
		t.Fatal(err)
	}
	for a.list.NumMembers() < 3 {
		receive(t, a.Changed())
	}
	awaitMembers(t, b, "a.1 joining")
	awaitMembers(t, a, "a.1 joining")
}

func TestMemberLogIsBounded(t *testing.T) {
	var log clustertest.Log
	g := &logWriter{logger: log.Logger()}
	for range 10 * maxWarningsPerMinute {
		fmt.Fprintln(g, "[ERR] memberlist: no way")
	}
	fmt.Fprintln(g, "[INFO] memberlist: all is well")
	if n := log.Count("level=WARN"); n != maxWarningsPerMinute {
		t.Errorf("%d warnings, want %d", n, maxWarningsPerMinute)
	}
	if log.Count(`level=DEBUG msg="gossip: no way"`) != 9*maxWarningsPerMinute || log.Count(`level=DEBUG msg="gossip: all is well"`) != 1 {
		t.Errorf("the log is:\n%s", &log)
	}
}

// Without a key, a member's peer address on another machine is not trusted.
func TestForgedPeerAddress(t *testing.T) {
	clustertest.NoLeaks(t)
	a := gossipNode(t, Config{Incarnation: "a.1"})
	b := gossipNode(t, Config{Incarnation: "b.1", PeerPort: 5, Join: []string{a.Address().String()}})
	b.peer = "10.9.9.9:6379"
	if err := b.AnnounceState(driver.NodeActive); err != nil {
		t.Fatal(err)
	}
	awaitMembers(t, a, "a.1 joining", "b.1 ready")
	if m := a.Members()[1]; m.Peer != "" {
		t.Errorf("a would connect to %s", m.Peer)
	}
	_, err := Join(t.Context(), onLoopback(Config{Incarnation: "c.1", PeerPort: 5, PeerAdvertise: "10.9.9.9"}))
	if err == nil || !strings.Contains(err.Error(), "only if the gossip has a key") {
		t.Error(err)
	}
}

// Members learn each other's socket counts, but a new count alone does not signal a change.
func TestMembersGossipSocketCounts(t *testing.T) {
	clustertest.NoLeaks(t)
	a := gossipNode(t, Config{Incarnation: "a.1"})
	b := gossipNode(t, Config{Incarnation: "b.1", Join: []string{a.Address().String()}})
	awaitMembers(t, a, "a.1 joining", "b.1 joining")
	awaitMembers(t, b, "a.1 joining", "b.1 joining")
	for len(b.Changed()) > 0 {
		<-b.Changed()
	}
	if err := a.SetSockets(4711); err != nil {
		t.Fatal(err)
	}
	poll.Until(t, "b to know the count", func() bool { return b.Members()[0].Sockets == 4711 })
	if len(b.Changed()) > 0 {
		t.Error("b was woken")
	}
	if err := a.AnnounceState(driver.NodeActive); err != nil {
		t.Fatal(err)
	}
	awaitMembers(t, b, "a.1 ready", "b.1 joining")
	if got := b.Members()[0].Sockets; got != 4711 {
		t.Errorf("with another state a has %d sockets", got)
	}
}

// A pod's name is up to 253 bytes long.
func TestLongNamesFitIntoTheGossip(t *testing.T) {
	m := &Membership{config: Config{Name: strings.Repeat("n", 253), Version: func() int { return 1 }, About: func() About {
		return About{Rooms: 1 << 30, Partitions: replog.Partitions, Version: strings.Repeat("v", 300), NoKeys: true}
	}}, peer: "[2001:db8:1234:5678:9abc:def0:1234:5678]:65535", boot: time.Now().UnixMicro()}
	if n := len(m.encode(Draining, driver.NodeCordoned, 1<<30)); n > 512 {
		t.Errorf("%d bytes", n)
	}
}
