package wsconn_test

import (
	"fmt"
	"io"
	"log/slog"
	"runtime"
	"testing"
	"time"

	"github.com/gobwas/ws"
	"github.com/gobwas/ws/wsflate"

	"github.com/weftsync/weft/room"
	"github.com/weftsync/weft/wsconn"
)

// BenchmarkIdleConnections reports the heap and stack cost of an idle connection. It excludes
// kernel memory and, as far as possible, the client's end, which is a bare socket here. Every
// client has joined a room of ten and sent its hello, as the published client does.
func BenchmarkIdleConnections(b *testing.B) {
	for _, compression := range []bool{false, true} {
		b.Run(fmt.Sprint("compression=", compression), func(b *testing.B) {
			for b.Loop() {
				b.ReportMetric(idleBytes(b, 2000, compression), "B/conn")
			}
		})
	}
}

func idleBytes(b *testing.B, n int, compression bool) float64 {
	manager := newManager(b, room.Config{})
	server := newServer(b, wsconn.Config{Rooms: manager, Compression: compression, Logger: slog.New(slog.DiscardHandler)})
	const hello = `{"type":"reconnect","lastTimestamp":0,"protocolVersion":2}`
	dialer, greeting := ws.Dialer{}, frame(ws.OpText, true, hello)
	if compression {
		dialer.Extensions, greeting = append(dialer.Extensions, wsflate.DefaultParameters.Option()), packed(deflate(hello))
	}
	url := listen(b, server)
	clients := make([]*client, n)
	before := settled()
	for i := range clients {
		c := dialWith(b, dialer, fmt.Sprintf("%s/?roomId=%d&clientId=%d&token=t", url, i/10, i))
		if _, err := c.Conn.Write(greeting); err != nil {
			b.Fatal(err)
		}
		for synced := false; !synced; {
			text, err := c.read()
			if err != nil {
				b.Fatal(err)
			}
			synced = text == `{"type":"synced","timestamp":0}`
		}
		c.reader = nil // its buffer is not the server's
		clients[i] = c
	}
	time.Sleep(3 * time.Second) // so that every socket has been quiet for a while
	after := settled()
	if got := server.Connections(); got != n {
		b.Fatalf("%d connections", got)
	}
	for _, c := range clients {
		_, _ = c.Conn.Write(frame(ws.OpClose, true, ""))
		_, _ = io.Copy(io.Discard, c.Conn)
		c.Conn.Close()
	}
	return float64(after-before) / float64(n)
}

// settled is the memory in use once there is nothing left to collect.
func settled() uint64 {
	for range 3 {
		runtime.GC()
	}
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return m.HeapInuse + m.StackInuse
}
