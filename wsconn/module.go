package wsconn

import (
	"io"
	"net/http"
	"time"

	"github.com/gobwas/ws"

	"github.com/weftsync/weft/internal/wire"
	"github.com/weftsync/weft/room/protocol"
)

// A page sees neither WebSocket pings nor the response to a failed upgrade. So the browser module, which has weft=1 in its
// URL, gets both in another form.

const (
	modulePing = `{"type":"ping"}`
	modulePong = `{"type":"pong"}`
	// progressPong differs from an answer to a ping, so that the module can tell a slow upload from a room that does not answer.
	progressPong = `{"type":"pong","receiving":true}`
	// codeRefused closes a socket that was upgraded only to say why it is refused.
	codeRefused = 4000
	// refusalLinger is the time for the page to read that close. A connection that is closed with unread input is reset.
	refusalLinger = 500 * time.Millisecond
)

func frameOf(text string) protocol.Frame {
	return wire.Seal(append(wire.Begin(len(text)), text...))
}

// confirmProgress tells the module that its long message is arriving, since the module's own ping waits behind that message.
func (c *conn) confirmProgress(now int64) {
	if c.client.module && c.partial.Load() > 0 && time.Duration(now-c.lastRead.Load()) <= 2*idleAfter {
		c.Send(frameOf(progressPong))
	}
}

// refuseModule is [Server.refuse] by a close frame, which has the same label and text as the HTTP response.
func (s *Server) refuseModule(w http.ResponseWriter, r *http.Request, no *refusal, t admission) {
	s.admitter.refusals.add(recordOf(no, t))
	nc, _, _, err := upgraderFor(r, refusalLinger).Upgrade(plainHandshake(r), w)
	if nc == nil {
		return
	}
	defer func() { _ = nc.Close() }()
	_ = nc.SetDeadline(time.Now().Add(refusalLinger))
	body := ws.NewCloseFrameBody(codeRefused, wire.CutReason(refusalTable[no.reason].label+": "+no.text))
	if err != nil || ws.WriteFrame(nc, ws.NewCloseFrame(body)) != nil {
		return
	}
	for rest := io.LimitReader(nc, reconnectSearchBytes); ; {
		header, err := ws.ReadHeader(rest)
		if err == nil {
			_, err = io.CopyN(io.Discard, rest, header.Length)
		}
		if err != nil || header.OpCode == ws.OpClose {
			return
		}
	}
}
