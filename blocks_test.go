package weft_test

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"runtime/debug"
	"slices"
	"strings"
	"testing"

	"github.com/weftsync/weft"
	"github.com/weftsync/weft/cluster"
	"github.com/weftsync/weft/room"
	"github.com/weftsync/weft/room/files"
	"github.com/weftsync/weft/room/protocol"
	"github.com/weftsync/weft/room/roomhttp"
	"github.com/weftsync/weft/room/webhook"
	"github.com/weftsync/weft/store"
	"github.com/weftsync/weft/store/archive"
	"github.com/weftsync/weft/wsconn"
)

// A program of building blocks keeps to the process's limit, although its configs name none.
func TestBuildingBlocksRefuseALoadBeyondTheLimit(t *testing.T) {
	was := debug.SetMemoryLimit(64 << 20) // as GOMEMLIMIT does
	rooms := room.NewManager(room.Config{Storage: new(largeRooms)})
	debug.SetMemoryLimit(was)
	defer func() { must(t, rooms.CloseAll(context.Background(), protocol.CloseNormal)) }()
	for n := range 100 {
		session, err := rooms.Connect(t.Context(), fmt.Sprint("room", n), room.ConnectOptions{Client: "ada", Socket: deafSocket{}})
		if errors.Is(err, room.ErrNoMemory) && n > 10 {
			return
		}
		must(t, err)
		defer session.Leave()
	}
	t.Error("200 MiB of rooms were opened")
}

// largeRooms has a room of 2 MiB under every id.
type largeRooms struct{ store.Memory }

func (*largeRooms) Load(context.Context, string) (*room.Snapshot, error) {
	return room.ParseSnapshot([]byte(`{"timestamp":1,"state":{"a/Note":{"_exists":true,"text":"` + strings.Repeat("x", 2<<20) + `"}}}`))
}

type deafSocket struct{}

func (deafSocket) Send(protocol.Frame)  {}
func (deafSocket) Close(protocol.Close) {}

func TestNoPublicConfigHasAFieldOfAnInternalType(t *testing.T) {
	documented := []reflect.Type{reflect.TypeFor[room.Limits](), reflect.TypeFor[room.Rules](), reflect.TypeFor[room.PatchFilter]()} // by aliases
	for _, config := range []any{
		weft.Config{}, room.Config{}, cluster.Config{}, wsconn.Config{}, wsconn.AcceptOptions{}, roomhttp.Config{}, files.Config{}, webhook.Config{},
		archive.Config{}, archive.SingleConfig{},
	} {
		for _, field := range reflect.VisibleFields(reflect.TypeOf(config)) {
			of := field.Type
			for of.Kind() == reflect.Pointer || of.Kind() == reflect.Slice {
				of = of.Elem()
			}
			if field.IsExported() && strings.Contains(of.PkgPath(), "/internal/") && !slices.Contains(documented, of) {
				t.Errorf("%T.%s is a %s", config, field.Name, of)
			}
		}
	}
}
