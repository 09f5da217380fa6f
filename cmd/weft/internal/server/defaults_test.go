package server

import (
	"io"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/weftsync/weft/internal/assembly"
)

// weft.Open starts from assembly.Defaults. A setting whose default is not there must have the same default in its package.
func TestOpenHasTheSameDefaults(t *testing.T) {
	inItsPackage := strings.Fields(`Rooms.SaveInterval Rooms.IdleTimeout Rooms.AuthorizeTimeout Rooms.MaxWaitingBytes Rooms.Limits Rooms.NoticeInterval
		Cluster.Prefix Cluster.GossipListen Cluster.ColdAfter Cluster.LeaseTTL Cluster.SaveInterval Cluster.RoomIdleTimeout Cluster.AuthorizeTimeout
		Cluster.Limits Cluster.NoticeInterval Cluster.MaxSessionBytes Cluster.MaxBufferBytes Cluster.MaxLogBytes Cluster.MaxOutBytes
		Sockets.MaxMessageBytes Sockets.MaxQueueBytes Sockets.MaxConnections Sockets.GatherDelay Sockets.PingInterval Sockets.PongTimeout
		Sockets.WriteTimeout Sockets.TokenGrace`)
	chosenByOpen := strings.Fields("Rooms.WAL Cluster.NodeName Cluster.PeerListen Files Logger Metrics Env Storage")
	var compare func(name string, binary, open reflect.Value)
	compare = func(name string, binary, open reflect.Value) {
		switch {
		case slices.Contains(chosenByOpen, name), slices.Contains(inItsPackage, name) && open.IsZero(), binary.IsZero() && open.IsZero():
		case binary.Kind() == reflect.Struct:
			for i := range binary.NumField() {
				compare(strings.TrimPrefix(name+"."+binary.Type().Field(i).Name, "."), binary.Field(i), open.Field(i))
			}
		case !reflect.DeepEqual(binary.Interface(), open.Interface()):
			t.Errorf("%s is %v in weft serve, and %v in weft.Open", name, binary, open)
		}
	}
	s := readServer(t, io.Discard, "--auth-jwt-secret", strings.Repeat("0123456789abcdef", 2))
	compare("", reflect.ValueOf(s.nodeConfig(nil)), reflect.ValueOf(assembly.Defaults()))
}
