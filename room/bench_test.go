package room

import (
	"testing"

	"github.com/weftsync/weft/room/protocol"
)

const dragged = `{"type":"patch","messageId":"3f0c3f52-7e0c-4c2f-9d8e-0c8a4b6f1d2e","documentPatches":[{"4f8b2c1a-93d7-4e7c-8a5d-2f6b1e9c0d3a/Block":{"position":[1204.5,-318.25],"size":[240,160],"rotateZ":0,"_version":"1"}}]}`

type nowhere struct{}

func (nowhere) Send(protocol.Frame)  {}
func (nowhere) Close(protocol.Close) {}

// The same through a live room, with 49 no-op sockets receiving.
func BenchmarkReceivePatch(b *testing.B) {
	m := NewManager(Config{})
	defer m.CloseAll(b.Context(), protocol.CloseNormal)
	var sessions []Session
	for range 50 {
		s, err := m.Connect(b.Context(), "r", ConnectOptions{Socket: nowhere{}, Client: "c", Grant: Grant{Permission: ReadWrite}})
		if err != nil {
			b.Fatal(err)
		}
		sessions = append(sessions, s)
	}
	text := []byte(dragged)
	b.ReportAllocs()
	for b.Loop() {
		sessions[0].Receive(text)
	}
}
