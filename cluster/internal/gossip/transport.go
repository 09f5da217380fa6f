package gossip

import (
	"bytes"
	"context"
	"log"
	"log/slog"
	"net"
	"net/netip"
	"regexp"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/hashicorp/memberlist"

	"github.com/weftsync/weft/internal/observe/overload"
)

// transport wraps memberlist's transport. It closes outgoing connections when a context is done,
// and filters incoming traffic; see start.
type transport struct {
	*memberlist.NetTransport
	ctx        context.Context
	encrypted  bool
	streams    chan net.Conn
	packets    chan *memberlist.Packet
	ended      chan struct{}
	forwarders sync.WaitGroup
}

func (t *transport) DialTimeout(addr string, timeout time.Duration) (net.Conn, error) {
	return t.DialAddressTimeout(memberlist.Address{Addr: addr}, timeout)
}

func (t *transport) DialAddressTimeout(a memberlist.Address, timeout time.Duration) (net.Conn, error) {
	d := net.Dialer{Timeout: timeout}
	c, err := d.DialContext(t.ctx, "tcp", a.Addr)
	if err != nil {
		return nil, err
	}
	release := context.AfterFunc(t.ctx, func() { _ = c.Close() })
	return t.stream(c, func() { release() }), nil
}

// bind listens for TCP and UDP on one port.
func bind(listen netip.AddrPort, logger *log.Logger) (*memberlist.NetTransport, error) {
	attempts := 1
	if listen.Port() == 0 {
		attempts = bindAttempts // the port that is free for TCP may not be for UDP
	}
	var err error
	for range attempts {
		var t *memberlist.NetTransport
		t, err = memberlist.NewNetTransport(&memberlist.NetTransportConfig{
			BindAddrs: []string{listen.Addr().String()}, BindPort: int(listen.Port()), Logger: logger})
		if err == nil {
			return t, nil
		}
		if !strings.Contains(err.Error(), syscall.EADDRINUSE.Error()) {
			break
		}
	}
	return nil, temporaryBadField("GossipListen", "cannot be listened on (TCP and UDP): %w", err)
}

// logWriter receives memberlist's log. It logs warnings and errors as warnings, up to a rate limit:
// a node that is cut off, or a stranger's packets, would cause thousands.
type logWriter struct {
	logger *slog.Logger
	load   *overload.Gauge

	mu     sync.Mutex
	minute time.Time
	warned int
}

func (g *logWriter) Write(line []byte) (int, error) {
	text := bytes.TrimSpace(line)
	level := slog.LevelDebug
	isWarning := bytes.HasPrefix(text, []byte("[WARN]")) || bytes.HasPrefix(text, []byte("[ERR"))
	if isWarning && !g.explainedByLoad(text) {
		level = g.warning()
	}
	if _, rest, ok := bytes.Cut(text, []byte("] ")); ok && text[0] == '[' {
		text = rest
	}
	text = bytes.Replace(text, []byte("network may be misconfigured"), []byte("so that node is overloaded, or UDP is blocked"), 1)
	g.logger.Log(context.Background(), level, "gossip: "+string(bytes.TrimPrefix(text, []byte("memberlist: "))))
	return len(line), nil
}

var lateProbe = regexp.MustCompile(`probes failed|fallback (TCP )?ping|Refuting a suspect`)

// explainedByLoad reports whether a line is about a late probe while this node is well behind, which has a warning of its own.
func (g *logWriter) explainedByLoad(text []byte) bool {
	return g.load != nil && g.load.Level().Presence > 0 && lateProbe.Match(text)
}

func (g *logWriter) warning() slog.Level {
	g.mu.Lock()
	defer g.mu.Unlock()
	if now := time.Now(); now.Sub(g.minute) >= time.Minute {
		g.minute, g.warned = now, 0
	}
	if g.warned++; g.warned > maxWarningsPerMinute {
		return slog.LevelDebug
	}
	return slog.LevelWarn
}
