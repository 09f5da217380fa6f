package cluster

import (
	"log/slog"
	"net"
	"slices"
	"strings"
	"testing"

	"github.com/weftsync/weft/cluster/internal/peer"
	"github.com/weftsync/weft/internal/driver"
)

func TestOnlyTheDefaultPeerPortFallsBackToAFreePort(t *testing.T) {
	busy, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer busy.Close()
	for name, c := range map[string]struct {
		config       Config
		taken, fails bool
		tries        []string
	}{
		"free":                   {tries: []string{":7947"}},
		"taken":                  {taken: true, tries: []string{":7947", ":0"}},
		"taken, IP advertised":   {config: Config{PeerAdvertise: "127.0.0.1"}, taken: true, tries: []string{":7947", ":0"}},
		"taken, port advertised": {config: Config{PeerAdvertise: "127.0.0.1:7947"}, taken: true, fails: true, tries: []string{":7947"}},
		"taken, explicit":        {config: Config{PeerListen: ":7947"}, taken: true, fails: true, tries: []string{":7947"}},
		"own gossip port":        {config: Config{GossipListen: ":7947"}, tries: []string{":0"}},
		"another's gossip port":  {config: Config{Join: []string{"127.0.0.1:7947"}}, tries: []string{":0"}},
	} {
		var log strings.Builder
		var tries []string
		c.config.Logger = slog.New(slog.NewTextHandler(&log, nil))
		c.config.env = driver.NewEnv("", nil)
		watch, err := c.config.listenForPeers(func(address string) (*peer.DeathWatch, error) {
			tries = append(tries, address)
			at := "127.0.0.1:0"
			if c.taken && address == ":7947" {
				at = busy.Addr().String()
			}
			return peer.Listen(at, "a", slog.New(slog.DiscardHandler), nil)
		})
		if err == nil {
			watch.Close()
		}
		warned := strings.Contains(log.String(), "level=WARN")
		if (err != nil) != c.fails || !slices.Equal(tries, c.tries) || warned != slices.Contains(tries, ":0") {
			t.Errorf("%s: tried %q: %v; logged %q", name, tries, err, log.String())
		}
	}
}
