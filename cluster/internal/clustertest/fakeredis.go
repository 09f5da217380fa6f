package clustertest

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"strconv"
	"strings"
	"sync"
	"testing"
)

// FakeRedis answers commands by calling a function, which returns a reply in Redis's wire format.
// An empty reply closes the connection, simulating a lost reply.
type FakeRedis struct {
	Addr   string
	Answer func(command []string) (reply string)

	mu   sync.Mutex
	seen map[string]int // counts by upper-case command name
}

// StartFakeRedis serves until the test ends.
func StartFakeRedis(t *testing.T, answer func(command []string) string) *FakeRedis {
	t.Helper()
	return StartFakeRedisAt(t, "127.0.0.1:0", answer)
}

// StartFakeRedisAt is like StartFakeRedis but listens on addr.
func StartFakeRedisAt(t *testing.T, addr string, answer func(command []string) string) *FakeRedis {
	t.Helper()
	l, err := net.Listen("tcp", addr)
	if err != nil {
		t.Fatal(err)
	}
	f := &FakeRedis{Addr: l.Addr().String(), Answer: answer, seen: map[string]int{}}
	var conns sync.WaitGroup
	var mu sync.Mutex
	var open []net.Conn
	conns.Go(func() {
		for {
			c, err := l.Accept()
			if err != nil {
				return
			}
			mu.Lock()
			open = append(open, c)
			mu.Unlock()
			conns.Go(func() { f.serve(c) })
		}
	})
	t.Cleanup(func() {
		l.Close()
		mu.Lock()
		for _, c := range open {
			c.Close()
		}
		mu.Unlock()
		conns.Wait()
	})
	return f
}

// Count returns how often a command, given in upper case, was received.
func (f *FakeRedis) Count(command string) int {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.seen[command]
}

func (f *FakeRedis) serve(c net.Conn) {
	defer c.Close()
	r := bufio.NewReader(c)
	for {
		command, err := readCommand(r)
		if err != nil {
			return
		}
		f.mu.Lock()
		f.seen[strings.ToUpper(command[0])]++
		f.mu.Unlock()
		reply := f.Answer(command)
		if reply == "" {
			return
		}
		if _, err := io.WriteString(c, reply); err != nil {
			return
		}
	}
}

func readCommand(r *bufio.Reader) ([]string, error) {
	n, err := readLength(r, '*')
	if err != nil || n < 1 {
		return nil, fmt.Errorf("no command: %w", err)
	}
	command := make([]string, n)
	for i := range command {
		size, err := readLength(r, '$')
		if err != nil {
			return nil, err
		}
		text := make([]byte, size+2)
		if _, err := io.ReadFull(r, text); err != nil {
			return nil, err
		}
		command[i] = string(text[:size])
	}
	return command, nil
}

func readLength(r *bufio.Reader, kind byte) (int, error) {
	line, err := r.ReadString('\n')
	if err != nil {
		return 0, err
	}
	if line[0] != kind {
		return 0, fmt.Errorf("%q instead of %q", line, kind)
	}
	return strconv.Atoi(strings.TrimSpace(line[1:]))
}

// Bulk encodes text as a bulk string reply.
func Bulk(text string) string { return fmt.Sprintf("$%d\r\n%s\r\n", len(text), text) }

// SlotsAt returns the slots reply of a one-node Redis Cluster.
func SlotsAt(addr string) string { return "*1\r\n" + Slots(0, 16383, addr) }

// Slots encodes one range of a Redis Cluster's slots reply.
func Slots(first, last int, addr string) string {
	host, port, _ := net.SplitHostPort(addr)
	return fmt.Sprintf("*3\r\n:%d\r\n:%d\r\n*3\r\n%s:%s\r\n%s", first, last, Bulk(host), port, Bulk("id of "+addr))
}

// GoodInfo is the INFO reply of a healthy Redis.
const GoodInfo = "# Server\r\nredis_version:7.4.1\r\nredis_mode:standalone\r\n# Memory\r\nmaxmemory:1073741824\r\nmaxmemory_policy:noeviction\r\n" +
	"# Persistence\r\naof_enabled:1\r\n# Replication\r\nrole:master\r\n# Cluster\r\ncluster_enabled:0\r\n"
