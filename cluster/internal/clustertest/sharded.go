package clustertest

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
)

// ShardedProxy makes a plain Redis behave like a sharded database of Redis Enterprise with the
// standard hashing policy: the keys of a command need the same tag, which is in their last braces.
// Like some proxies, it knows neither HELLO nor CLUSTER.
type ShardedProxy struct {
	Addr      string
	Unsharded atomic.Bool  // lets any keys pass
	Refused   atomic.Int64 // commands with keys in several slots
}

// StartShardedProxy relays to the Redis at addr until the test ends.
func StartShardedProxy(t *testing.T, addr string) *ShardedProxy {
	t.Helper()
	p := &ShardedProxy{}
	p.Addr = listen(t, "127.0.0.1:0", func(client net.Conn) {
		server, err := net.Dial("tcp", addr)
		if err != nil {
			client.Close()
			return
		}
		var replies sync.WaitGroup
		replies.Go(func() { _, _ = io.Copy(client, server); client.Close() })
		p.relay(bufio.NewReader(client), server)
		server.Close()
		replies.Wait()
	})
	return p
}

func (p *ShardedProxy) relay(from *bufio.Reader, to io.Writer) {
	refusal := func(text string) []string { return []string{"eval", "return redis.error_reply(ARGV[1])", "0", text} }
	for {
		command, err := readCommand(from)
		if err != nil {
			return
		}
		switch name := strings.ToLower(command[0]); {
		case name == "hello" || name == "cluster":
			command = refusal("ERR unknown command '" + name + "'")
		case !p.Unsharded.Load() && spansSlots(keysOf(name, command[1:])):
			p.Refused.Add(1)
			command = refusal("CROSSSLOT Keys in request don't hash to the same slot")
		}
		text := fmt.Appendf(nil, "*%d\r\n", len(command))
		for _, arg := range command {
			text = append(text, Bulk(arg)...)
		}
		if _, err := to.Write(text); err != nil {
			return
		}
	}
}

// keysOf returns the keys of a command that may have several.
func keysOf(name string, args []string) []string {
	switch name {
	case "eval", "evalsha":
		n, _ := strconv.Atoi(args[1])
		return args[2 : 2+n]
	case "xread":
		rest := args[slices.Index(args, "streams")+1:]
		return rest[:len(rest)/2]
	case "del", "unlink", "exists", "mget":
		return args
	}
	return nil
}

var lastTag = regexp.MustCompile(`^.*\{(.*)\}.*$`)

func spansSlots(keys []string) bool {
	tag := func(key string) string { return lastTag.ReplaceAllString(key, "$1") }
	return slices.ContainsFunc(keys, func(key string) bool { return tag(key) != tag(keys[0]) })
}
