package program

import (
	"fmt"
	"net"
	"os"
	"sync/atomic"
)

// Ports are below the ephemeral range, so that no outgoing connection takes a node's port while the
// node is down.
const (
	firstPort = 20000
	lastPort  = 29999
)

var nextPort atomic.Int64

// FreeAddr returns a loopback address that is free for both TCP and UDP and that this process has
// not handed out before.
func FreeAddr() (string, error) {
	nextPort.CompareAndSwap(0, firstPort+int64(os.Getpid()*7919%(lastPort-firstPort)))
	for range lastPort - firstPort {
		port := firstPort + nextPort.Add(1)%(lastPort-firstPort)
		addr := fmt.Sprintf("127.0.0.1:%d", port)
		tcp, err := net.Listen("tcp", addr)
		if err != nil {
			continue
		}
		udp, err := net.ListenPacket("udp", addr)
		tcp.Close()
		if err != nil {
			continue
		}
		udp.Close()
		return addr, nil
	}
	return "", fmt.Errorf("no free port from %d to %d", firstPort, lastPort)
}
