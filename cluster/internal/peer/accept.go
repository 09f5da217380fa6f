package peer

import (
	"bufio"
	"bytes"
	"context"
	"net"
	"time"

	"github.com/weftsync/weft/internal/flow"
	"github.com/weftsync/weft/internal/transport/rawtcp"
)

// maxIncoming limits a node's incoming connections.
const maxIncoming = 1024

// accept greets the other nodes and holds their connections.
func (h *DeathWatch) accept() {
	for {
		conn, err := h.listener.Accept()
		if h.ctx.Err() != nil {
			if err == nil {
				_ = conn.Close()
			}
			return
		}
		if err != nil {
			// Out of file descriptors, for example. Connections wait in the kernel's queue.
			h.logger.Warn("cannot accept another node's watch connection; retrying", "error", err)
			if !flow.Sleep(h.ctx, timeout, nil) {
				return
			}
			continue
		}
		h.incoming.Add(conn)
		h.running.Go(func() { h.serveConn(conn) })
	}
}

func (h *DeathWatch) serveConn(accepted net.Conn) {
	defer h.incoming.Remove(accepted)
	conn := rawtcp.New(accepted)
	defer func() { _ = conn.Close() }()
	defer context.AfterFunc(h.ctx, func() { _ = conn.Close() })()
	_ = conn.SetWriteDeadline(time.Now().Add(timeout))
	if _, err := conn.Write(h.greeting); err != nil {
		return
	}
	_ = conn.SetWriteDeadline(time.Time{})
	r := bufio.NewReaderSize(&conn, maxLine)
	if line, err := r.ReadSlice('\n'); err == nil && h.serve != nil { // otherwise the connection has ended
		h.serve(&conn, r, bytes.Clone(line))
	}
}
