package server

import (
	"log/slog"

	"github.com/weftsync/weft/cmd/weft/internal/settings"
)

// The ports share the process's file descriptors. The admin and API ports, file transfers and spareFiles get theirs
// first. The rest is the client port's maxTotal, of which sockets leave halfOpen to clients that are not admitted yet.

const (
	// spareFiles is the number of descriptors reserved for uses other than clients and HTTP
	// connections: storage, Redis and other nodes.
	spareFiles = 128
	// halfOpen is the minimum number of descriptors for clients not yet admitted.
	halfOpen = 64
	// requestBytes is roughly how much memory such a client can tie up.
	requestBytes = 2 * maxHeaderBytes
	// unadmittedShare limits those clients together to 1/unadmittedShare of the memory limit.
	unadmittedShare = 16
	// adminConnections and apiConnections limit connections to the admin address and to the HTTP
	// API's own address, if any. Both are lowered if descriptors are scarce.
	adminConnections, apiConnections = 256, 1024
)

// partOfFiles caps n, the connection limit of a non-client port, to a share of the file
// descriptors.
func partOfFiles(n int) int {
	if files := MaxFiles(); files > 0 {
		return min(n, max(16, files/16))
	}
	return n
}

func adminGate() *gate {
	return &gate{maxConns: partOfFiles(adminConnections), exemptPaths: []string{"/livez", "/readyz", "/metrics"}}
}

func apiGate() *gate { return &gate{maxConns: partOfFiles(apiConnections)} }

// publicGate returns the gate for the client port, and lowers the socket limit to what the process
// can support.
func publicGate(o *settings.Server, m *memory, log *slog.Logger) *gate {
	g := &gate{maxConns: 1 << 14, exemptPaths: []string{"/livez", "/readyz"}}
	if limit := m.Limit(); limit > 0 {
		g.maxConns = min(g.maxConns, max(halfOpen, int(limit/unadmittedShare/requestBytes)))
	}
	files := MaxFiles()
	if o.Files.On {
		g.maxTransfers = maxTransfers(m.Limit(), files)
	}
	if files == 0 {
		return g
	}
	g.maxTotal = files - partOfFiles(adminConnections) - min(spareFiles, files/8) - g.maxTransfers
	if o.APIListen != "" {
		g.maxTotal -= partOfFiles(apiConnections)
	}
	if maxSockets := max(1, g.maxTotal-min(halfOpen, g.maxTotal/4)); o.Sockets.MaxConnections > maxSockets {
		log.Warn("max-connections was lowered to fit this process's limit on open files; raise the limit (ulimit -n, LimitNOFILE) to allow more",
			"max_connections", o.Sockets.MaxConnections, "lowered_to", maxSockets, "open_files", files)
		o.Sockets.MaxConnections = maxSockets
	}
	return g
}
