package wsconn

import (
	"iter"
	"net/http"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"github.com/weftsync/weft/internal/wire"
	"github.com/weftsync/weft/room/protocol"
)

// limit identifies an exceeded limit, for use as a metric label.
type limit int

const (
	sessionsLimit limit = iota
	framesLimit
	bytesLimit
	joinsLimit
	addressLimit
	limits
)

var limitLabels = [limits]string{"sessions_per_client", "frames", "bytes", "joins", "connections_per_address"}

// burstSeconds is how many seconds' worth of its rate a quiet client may use in a burst.
const burstSeconds = 10

// errLimited refuses a client that may retry later.
type errLimited struct{ text string }

func (e *errLimited) Error() string { return e.text }

// accountKind is the kind of entity that a limit applies to.
type accountKind uint8

const (
	clientAccount  accountKind = iota // one client in one room
	addressAccount                    // all clients from one address
	subjectAccount                    // all clients with the same token subject
	accountKinds
)

var accountKindNames = [accountKinds]string{"client", "address", "user"}

// clientIn returns the account name of a client in a room.
func clientIn(room, client string) string { return strconv.Itoa(len(room)) + " " + room + client }

// account tracks the usage of a client, address or subject. Except for its buckets, it is guarded
// by the server's mu.
type account struct {
	accountKind
	connections          int32
	name                 string
	joins, frames, bytes bucket
}

// allowance holds an account's limits. The zero value is unlimited.
type allowance struct {
	connections          int
	joins, frames, bytes quota
}

// allowances returns the configured limits, indexed by accountKind.
func (c *Config) allowances() (may [accountKinds]allowance) {
	may[clientAccount] = allowance{
		c.MaxSessionsPerClient, newQuota(c.MaxJoinsPerSecond, 0), newQuota(c.MaxFramesPerSecond, 0), newQuota(c.MaxBytesPerSecond, c.MaxMessageBytes),
	}
	shared := allowance{
		c.MaxConnectionsPerAddress, newQuota(c.MaxJoinsPerAddress, 0), newQuota(c.MaxFramesPerAddress, 0), newQuota(c.MaxBytesPerAddress, c.MaxMessageBytes),
	}
	may[addressAccount], may[subjectAccount] = shared, shared
	return may
}

// endedAccount is a sentinel client account that marks a connection as ended.
var endedAccount = new(account)

// accountSet holds the accounts that a connection is charged to: its client's, its address's and its
// token subject's. The last two are nil if they have no limits.
type accountSet struct {
	client, address, subject *account // fixed before anything is read
}

// openLocked charges a connection to an account, or returns an error if that exceeds a limit. Every
// client has an account; addresses and subjects have one only if they have limits. The caller holds
// s.mu.
func (s *Server) openLocked(w accountKind, name string) (*account, error) {
	may := &s.allowances[w]
	if w != clientAccount && *may == (allowance{}) {
		return nil, nil
	}
	a := s.accounts[w][name]
	if a == nil {
		a = &account{accountKind: w, name: name}
		s.accounts[w][name] = a
	}
	if !a.joins.take(1, may.joins, s.now()) {
		s.countLimit(joinsLimit)
		return nil, &errLimited{"this " + accountKindNames[w] + " is connecting too often"}
	}
	if may.connections > 0 && int(a.connections) >= may.connections {
		has, full := "connections", addressLimit
		if w == clientAccount {
			has, full = "sessions in the room", sessionsLimit
		}
		s.countLimit(full)
		return nil, &errLimited{"this " + accountKindNames[w] + " has too many " + has}
	}
	a.connections++
	return a, nil
}

// enroll charges a connection to its client. The client must be authorized first, so that nobody
// else can use up its allowance.
func (s *Server) enroll(c *accountSet, t target, subject string) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if c.client == endedAccount {
		return ErrConnectionClosed
	}
	var err error
	if subject != "" {
		if c.subject, err = s.openLocked(subjectAccount, subject); err != nil {
			return err
		}
	}
	client, err := s.openLocked(clientAccount, clientIn(t.room, t.client))
	if err == nil {
		c.client = client
	}
	return err
}

// departLocked removes a connection from its accounts. It is idempotent. The caller holds s.mu.
func (s *Server) departLocked(c *accountSet) {
	for _, a := range []*account{c.client, c.address, c.subject} {
		if a == nil || a == endedAccount {
			continue
		}
		if a.connections--; a.connections == 0 {
			s.idleAccounts = append(s.idleAccounts, a)
		}
	}
	*c = accountSet{client: endedAccount}
}

// evictIdleAccounts deletes accounts that have no connections and are equivalent to new ones.
func (s *Server) evictIdleAccounts() {
	now := s.now()
	s.mu.Lock()
	defer s.mu.Unlock()
	s.idleAccounts = slices.DeleteFunc(s.idleAccounts, func(a *account) bool {
		if a.connections > 0 {
			return true // in use again
		}
		if !a.joins.isFull(now) || !a.frames.isFull(now) || !a.bytes.isFull(now) {
			return false
		}
		delete(s.accounts[a.accountKind], a.name)
		return true
	})
}

// closeLimited is sent to a client that exceeds a rate limit.
var closeLimited = protocol.Close{Code: wire.CodeTryLater, Reason: "rate limit exceeded; try again later"}

// overRateLimit reports whether a frame of n bytes exceeds a rate limit of the client, address or
// subject.
func (c *conn) overRateLimit(n int64) bool {
	return c.server.overRateLimit(&c.accountSet, n, c.server.now())
}

func (s *Server) overRateLimit(p *accountSet, n, now int64) bool { return s.exceeds(p, 1, n, now) }

// exceeds charges frames and n bytes, and reports whether that exceeds a rate limit.
func (s *Server) exceeds(p *accountSet, frames, n, now int64) bool {
	for _, a := range [...]*account{p.client, p.address, p.subject} {
		if a == nil {
			continue
		}
		may := &s.allowances[a.accountKind]
		switch {
		case !a.frames.take(frames, may.frames, now):
			s.countLimit(framesLimit)
			return true
		case !a.bytes.take(n, may.bytes, now):
			s.countLimit(bytesLimit)
			return true
		}
	}
	return false
}

// parseProxies parses addresses and CIDR ranges.
func parseProxies(texts []string) ([]netip.Prefix, error) {
	var list []netip.Prefix
	for _, text := range texts {
		p, err := netip.ParsePrefix(text)
		if err != nil {
			var a netip.Addr
			if a, err = netip.ParseAddr(text); err != nil {
				return nil, err
			}
			p = netip.PrefixFrom(a.Unmap(), a.Unmap().BitLen())
		}
		list = append(list, p.Masked())
	}
	return list, nil
}

// subnetBits is the length of the IPv6 prefix shared by all addresses of one home or machine.
const subnetBits = 64

// hopsBack yields the X-Forwarded-For hops from last to first. The start of the list is untrusted
// and may be long.
func hopsBack(lines []string) iter.Seq[string] {
	return func(yield func(string) bool) {
		for _, line := range slices.Backward(lines) {
			for more := true; more; {
				comma := strings.LastIndexByte(line, ',')
				if !yield(strings.TrimSpace(line[comma+1:])) {
					return
				}
				if more = comma >= 0; more {
					line = line[:comma]
				}
			}
		}
	}
}

// addressOf returns the client's address as reported by the outermost trusted proxy, or else the
// peer's address.
func (s *Server) addressOf(r *http.Request) netip.Addr {
	peer, _ := netip.ParseAddrPort(r.RemoteAddr) // requests without an address share the zero address
	from := peer.Addr().Unmap().WithZone("")
	trusted := func(a netip.Addr) bool {
		return slices.ContainsFunc(s.proxies, func(p netip.Prefix) bool { return p.Contains(a) })
	}
	for hop := range hopsBack(r.Header.Values("X-Forwarded-For")) {
		if !trusted(from) {
			break
		}
		a, err := netip.ParseAddr(hop)
		if err != nil { // some proxies include the port
			p, errPort := netip.ParseAddrPort(hop)
			if errPort != nil {
				break
			}
			a = p.Addr()
		}
		from = a.Unmap().WithZone("")
	}
	if from.Is6() {
		subnet, _ := from.Prefix(subnetBits)
		return subnet.Addr()
	}
	return from
}
