package docs_test

import (
	"context"
	"regexp"
	"testing"
	"time"

	"github.com/weftsync/weft"
	"github.com/weftsync/weft/internal/wire/canvas"
	"github.com/weftsync/weft/wefttest"
)

func TestTheServerPlaysTheProtocolsExample(t *testing.T) {
	steps := regexp.MustCompile(`(?m)^(\w+) (sends|receives) +(\{.*)$`).FindAllStringSubmatch(read(t, repository, "docs/reference/messages.md"), -1)
	if len(steps) == 0 {
		t.Fatal("the page has no example")
	}
	server := wefttest.Start(t, weft.Config{Authorize: func(context.Context, weft.Request) (weft.Grant, error) {
		return weft.Grant{Permission: weft.ReadWrite}, nil
	}})
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	sockets := map[string]*canvas.Conn{}
	for _, step := range steps {
		client, verb, text := step[1], step[2], step[3]
		if sockets[client] == nil {
			socket, err := canvas.DialWithRetry(ctx, canvas.URL(server.URL, "board", client, "any"))
			if err != nil {
				t.Fatal(err)
			}
			defer socket.CloseNow()
			sockets[client] = socket
		}
		if verb == "sends" {
			if err := sockets[client].Send(ctx, text); err != nil {
				t.Fatal(err)
			}
			continue
		}
		if got, err := sockets[client].Next(ctx); err != nil || string(got.Text) != text {
			t.Fatalf("%s receives %s, and the page says %s; error %v", client, got.Text, text, err)
		}
	}
}
