package files_test

import (
	"context"
	"fmt"
	"log"
	"net/http"
	"strings"

	"github.com/weftsync/weft/authz"
	"github.com/weftsync/weft/room"
	"github.com/weftsync/weft/room/files"
	"github.com/weftsync/weft/room/protocol"
	"github.com/weftsync/weft/room/roomhttp"
	"github.com/weftsync/weft/store"
	"github.com/weftsync/weft/wsconn"
)

func Example() {
	ctx := context.Background()
	rooms := room.NewManager(room.Config{Storage: new(store.Memory)})
	defer rooms.CloseAll(ctx, protocol.CloseRestart)
	service, err := files.New(files.Config{Host: rooms})
	if err != nil {
		log.Fatal(err)
	}

	// Pages ask for files at the address of their sockets.
	sockets, err := wsconn.NewServer(wsconn.Config{Rooms: rooms, Authorizer: authz.Insecure{}})
	if err != nil {
		log.Fatal(err)
	}
	defer sockets.Shutdown(ctx, protocol.CloseRestart)
	public := http.NewServeMux()
	public.HandleFunc("/sync", func(w http.ResponseWriter, r *http.Request) {
		if wsconn.IsFileRequest(r) {
			sockets.ServeFile(w, r, service)
			return
		}
		sockets.ServeHTTP(w, r)
	})

	// Other backends use the API.
	api, err := roomhttp.New(roomhttp.Config{Host: rooms, Files: service})
	if err != nil {
		log.Fatal(err)
	}
	private := http.NewServeMux()
	private.Handle("/v1/", api)

	// This program calls the service.
	logo := strings.NewReader(`<svg xmlns="http://www.w3.org/2000/svg"/>`)
	info, _, err := service.Put(ctx, "sketch", "logo-1", logo, logo.Size())
	fmt.Println(info.Type, err)
	// Output: image/svg+xml <nil>
}
