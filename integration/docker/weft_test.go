package docker

import (
	"context"
	"fmt"
	"maps"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/testcontainers/testcontainers-go"
	"github.com/testcontainers/testcontainers-go/wait"

	"github.com/weftsync/weft/authz/jwtauth"
	"github.com/weftsync/weft/internal/testutil/poll"
	"github.com/weftsync/weft/internal/testutil/program"
	"github.com/weftsync/weft/internal/wire/canvas"
)

const (
	weftPort  = 8080
	adminPort = 9090
	// weftAlias is the network alias shared by all nodes.
	weftAlias = "weft"
	// secret signs all tokens in these tests, including the npm clients'.
	secret = "integration-secret-of-enough-bytes-for-hs256"
)

// weftServer is a Weft node in a container.
type weftServer struct{ *testContainer }

// startWeft runs the Weft image on a network, as name and weftAlias, and waits until it is ready.
// env holds settings such as "WEFT_STORE=memory".
func startWeft(t testing.TB, name string, network *testcontainers.DockerNetwork, env ...string) *weftServer {
	t.Helper()
	return &weftServer{start(t, weftSpec(t, name, network, env...))}
}

func weftSpec(t testing.TB, name string, network *testcontainers.DockerNetwork, env ...string) containerSpec {
	t.Helper()
	settings := map[string]string{"WEFT_AUTH_JWT_SECRET": secret}
	for _, setting := range env {
		key, value, _ := strings.Cut(setting, "=")
		maps.Copy(settings, map[string]string{key: value})
	}
	return containerSpec{
		name:    name,
		aliases: []string{weftAlias},
		network: network,
		image:   needImage(t, weftImage),
		env:     settings,
		ports:   []int{weftPort, adminPort},
		strict:  true,
		ready:   wait.ForHTTP("/readyz").WithPort("9090/tcp"),
	}
}

// Restart starts it after Kill or Stop, and waits until it is ready.
func (w *weftServer) Restart(t testing.TB) {
	t.Helper()
	w.Start(t)
	poll.Until(t, w.name+" to be ready", func() bool {
		code, _, err := get("http://" + w.addr(adminPort) + "/readyz")
		return err == nil && code == http.StatusOK
	})
}

// URL returns the node's URL for clients on the host.
func (w *weftServer) URL() string { return "ws://" + w.addr(weftPort) + "/" }

// token is good for an hour.
func token(t testing.TB, room string) string {
	t.Helper()
	token, err := jwtauth.Mint([]byte(secret), jwtauth.MintConfig{Room: room, Write: true, TTL: time.Hour})
	if err != nil {
		t.Fatal(err)
	}
	return token
}

// dial connects a client to a server's URL. The socket is cut when the test ends.
func dial(t testing.TB, server, room, client string) *canvas.Conn {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), waitTimeout)
	defer cancel()
	conn, err := canvas.DialWithRetry(ctx, canvas.URL(server, room, client, token(t, room)))
	if err != nil {
		t.Fatalf("connecting %s: %v", client, err)
	}
	t.Cleanup(func() { conn.CloseNow() })
	return conn
}

// exchangeOn sends a patch with this message id, and waits until it is acknowledged.
func exchangeOn(t testing.TB, conn *canvas.Conn, id string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), waitTimeout)
	defer cancel()
	if err := conn.Edit(ctx, id, signed(id)); err != nil {
		t.Fatal(err)
	}
}

// signed returns the patch list for a message id.
func signed(id string) string { return fmt.Sprintf(`[{"k/A":{"_exists":true,"by":%q}}]`, id) }

// finds waits until a client receives an earlier edit.
func finds(t testing.TB, conn *canvas.Conn, id string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), waitTimeout)
	defer cancel()
	err := conn.Send(ctx, canvas.Hello)
	if err == nil {
		err = conn.ReadUntil(ctx, fmt.Sprintf(`"by":%q`, id))
	}
	if err != nil {
		t.Error(err)
	}
}

func get(url string) (code int, body string, err error) {
	ctx, cancel := context.WithTimeout(context.Background(), waitTimeout)
	defer cancel()
	return program.Get(ctx, url)
}

func TestImageStopsGracefullyAndKeepsRooms(t *testing.T) {
	t.Parallel()
	w := startWeft(t, "weft-1", newNetwork(t), "WEFT_SAVE_INTERVAL=1h") // so that only shutdown saves
	exchangeOn(t, dial(t, w.URL(), "r", "ann"), "m1")
	if code := w.Stop(t); code != 0 {
		t.Errorf("exit code %d after docker stop", code)
	}
	w.Restart(t)
	finds(t, dial(t, w.URL(), "r", "bob"), "m1")
}
