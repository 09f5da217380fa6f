package wsconn_test

import (
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/weftsync/weft/internal/driver"
	"github.com/weftsync/weft/room"
	"github.com/weftsync/weft/room/protocol"
	"github.com/weftsync/weft/wsconn"
)

type nowhere struct{}

func (nowhere) Send(protocol.Frame)  {}
func (nowhere) Close(protocol.Close) {}

// An edit in a room of 50 no-op sockets, with and without histograms. It runs on all CPUs in
// parallel, each with its own room, so only the histograms' counters are shared.
func BenchmarkTimedPatch(b *testing.B) {
	timings, err := wsconn.NewRoomTimings(prometheus.NewRegistry())
	if err != nil {
		b.Fatal(err)
	}
	for name, c := range map[string]room.Config{"timed": {Timings: timings}, "untimed": {}} {
		b.Run(name, func(b *testing.B) {
			m := room.NewManager(c)
			defer m.CloseAll(b.Context(), protocol.CloseNormal)
			text := []byte(`{"type":"patch","messageId":"3f0c3f52-7e0c-4c2f-9d8e-0c8a4b6f1d2e","documentPatches":[{"4f8b2c1a-93d7-4e7c-8a5d-2f6b1e9c0d3a/Block":{"_exists":true,"position":[1204.5,-318.25],"size":[240,160],"rotateZ":0}}]}`)
			b.ReportAllocs()
			b.RunParallel(func(pb *testing.PB) {
				var first room.Session
				id := driver.NewSessionID()
				for range 50 {
					s, err := m.Connect(b.Context(), id, room.ConnectOptions{Socket: nowhere{}, Client: "c", Grant: room.Grant{Permission: room.ReadWrite}})
					if err != nil {
						b.Error(err)
						return
					}
					first = s
				}
				for pb.Next() {
					first.Receive(text)
				}
			})
		})
	}
}
