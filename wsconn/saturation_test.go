package wsconn_test

import (
	"runtime"
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/weftsync/weft/internal/memory/budget"
	"github.com/weftsync/weft/wsconn"
)

func TestSaturationFollowsSockets(t *testing.T) {
	reg := prometheus.NewRegistry()
	url := listen(t, newServer(t, wsconn.Config{Rooms: newFakeRooms(), MaxConnections: 2, Registerer: reg}))
	for _, want := range []float64{0.5, 1} {
		dial(t, url+"/?"+defaultQuery)
		if got := values(t, reg, "weft_saturation")[""]; got != want {
			t.Errorf("the saturation is %v, want %v", got, want)
		}
	}
}

func TestSaturationFollowsMemory(t *testing.T) {
	reg, b := prometheus.NewRegistry(), newBudget(512*mib)
	newServer(t, wsconn.WithBudget(b, wsconn.Config{Rooms: newFakeRooms(), Registerer: reg}))
	boards := make([]byte, 128*mib)
	runtime.GC()
	b.Look()
	if got := values(t, reg, "weft_saturation")[""]; got < 0.25 || got >= 1 || b.Full() {
		t.Errorf("with %d of %d bytes, the saturation is %v", b.Live(), b.Limit(), got)
	}
	runtime.KeepAlive(boards)
	b.Keep(budget.Documents, 512*mib)
	if got := values(t, reg, "weft_saturation")[""]; got < 1 {
		t.Errorf("with a full budget, the saturation is %v", got)
	}
}
