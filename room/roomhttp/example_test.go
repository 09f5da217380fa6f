package roomhttp_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"strings"

	"github.com/weftsync/weft/room"
	"github.com/weftsync/weft/room/protocol"
	"github.com/weftsync/weft/room/roomhttp"
	"github.com/weftsync/weft/store"
)

// staff controls access to the API: one key, for one team's rooms.
type staff struct{}

func (staff) Authenticate(r *http.Request) (roomhttp.Caller, error) {
	if r.Header.Get("Authorization") != "Bearer open-sesame" {
		return nil, errors.New("send the API key in the header Authorization: Bearer KEY")
	}
	return robot{}, nil
}

type robot struct{}

func (robot) ID() string                { return "robot" }
func (robot) May(_, roomID string) bool { return roomID == "" || strings.HasPrefix(roomID, "team-a/") }

// An application serves the API for its rooms alongside its own routes. A *cluster.Node is a Host,
// too.
func ExampleNew() {
	rooms := room.NewManager(room.Config{Storage: new(store.Memory)})
	defer func() { _ = rooms.CloseAll(context.Background(), protocol.CloseRestart) }()
	api, err := roomhttp.New(roomhttp.Config{Host: rooms, Node: "n1", Access: staff{}})
	if err != nil {
		log.Fatal(err)
	}
	mux := http.NewServeMux()
	mux.Handle("/v1/", api)
	server := httptest.NewServer(mux)
	defer server.Close()

	ask := func(method, path, body string) string {
		r, err := http.NewRequestWithContext(context.Background(), method, server.URL+path, strings.NewReader(body))
		if err != nil {
			log.Fatal(err)
		}
		r.Header.Set("Authorization", "Bearer open-sesame")
		response, err := http.DefaultClient.Do(r)
		if err != nil {
			log.Fatal(err)
		}
		defer response.Body.Close()
		answer, err := io.ReadAll(response.Body)
		if err != nil {
			log.Fatal(err)
		}
		return string(answer)
	}
	ask("PUT", "/v1/rooms/team-a%2Fsketch", "")
	ask("PATCH", "/v1/rooms/team-a%2Fsketch/document", `{"documentPatches":[{"note/Text":{"_exists":true,"text":"Hi"}}]}`)
	fmt.Print(ask("PATCH", "/v1/rooms/team-a%2Fsketch/document", `{"documentPatches":[{"note/Text":{"text":"Hello"}}]}`))
	fmt.Print(ask("GET", "/v1/rooms/team-a%2Fsketch/changes?since=1", ""))
	fmt.Print(ask("GET", "/v1/rooms/team-b%2Fsketch", ""))
	// Output:
	// {"timestamp":2}
	// {"since":1,"timestamp":2,"documentPatches":[{"note/Text":{"text":"Hello"}}]}
	// {"title":"Forbidden","status":403,"detail":"the API key is for other rooms"}
}
