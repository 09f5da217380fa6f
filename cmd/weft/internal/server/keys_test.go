package server

import (
	"crypto/ed25519"
	"encoding/base64"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"github.com/weftsync/weft/cmd/weft/internal/clitest"
	"github.com/weftsync/weft/internal/testutil/poll"
)

// keyServer serves a key set at /jwks.json.
type keyServer struct {
	*httptest.Server
	down  atomic.Bool
	token string // for the room r
}

func keySetOf(key ed25519.PublicKey) string {
	return fmt.Sprintf(`{"keys":[{"kty":"OKP","crv":"Ed25519","x":%q}]}`, base64.RawURLEncoding.EncodeToString(key))
}

func newKeyServer(t *testing.T) *keyServer {
	public, private, err := ed25519.GenerateKey(nil)
	succeeds(t, err)
	k := new(keyServer)
	k.token, err = jwt.NewWithClaims(jwt.SigningMethodEdDSA, jwt.MapClaims{"roomId": "r", "exp": time.Now().Add(time.Hour).Unix()}).SignedString(private)
	succeeds(t, err)
	k.Server = httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch {
		case k.down.Load():
			w.WriteHeader(http.StatusServiceUnavailable)
		case r.URL.Path != "/jwks.json":
			w.WriteHeader(http.StatusNotFound)
		default:
			fmt.Fprint(w, keySetOf(public))
		}
	}))
	t.Cleanup(k.Close)
	return k
}

func (k *keyServer) at(path string) map[string]string {
	return map[string]string{"WEFT_AUTH_JWKS_URL": k.URL + path}
}

// wantStatus checks an answer of the admin address.
func wantStatus(t *testing.T, s *clitest.Server, path string, status int, parts ...string) {
	t.Helper()
	got, body, _ := clitest.Get(t, s.Admin, path)
	for _, part := range append(parts, "") {
		if got != status || !strings.Contains(body, part) {
			t.Fatalf("%s: got %d %q, want %d %q", path, got, body, status, part)
		}
	}
}

func awaitOK(t *testing.T, s *clitest.Server, path string) {
	t.Helper()
	poll.Until(t, path+" to pass", func() bool {
		status, _, _ := clitest.Get(t, s.Admin, path)
		return status == http.StatusOK
	})
}

// The chart's readiness probe asks /readyz?api, and its other probes ask /livez.
func TestRolloutWithAWrongKeyURLHalts(t *testing.T) {
	t.Parallel()
	keys, flags := newKeyServer(t), clusterFlags(t)
	old := weft.Launch(t, keys.at("/jwks.json"), flags("old")...).Ready(t)
	for _, name := range []string{"new-1", "new-2"} {
		next := weft.Launch(t, keys.at("/jwks"), flags(name)...).Ready(t)
		wantStatus(t, next, "/readyz?api", http.StatusServiceUnavailable, "--auth-jwks-url", "status 404")
		wantStatus(t, next, "/readyz", http.StatusServiceUnavailable, "--auth-jwks-url", "status 404")
		next.Await(t, "this node has no key")
	}
	keys.down.Store(true)
	_ = old.Dial(t, "r", keys.token).CloseNow()
	awaitOK(t, old, "/readyz")
}

func TestClusterThatStartsWithoutKeysKeepsItsAPI(t *testing.T) {
	t.Parallel()
	keys, flags := newKeyServer(t), clusterFlags(t)
	keys.down.Store(true)
	var nodes []*clitest.Server
	for _, name := range []string{"a", "b"} {
		nodes = append(nodes, weft.Launch(t, keys.at("/jwks.json"), flags(name)...).Ready(t))
	}
	for _, s := range nodes {
		wantStatus(t, s, "/livez", http.StatusOK)
		wantStatus(t, s, "/readyz", http.StatusServiceUnavailable, "status 503")
		awaitOK(t, s, "/readyz?api")
		wantStatus(t, s, "/v1/rooms/r/sessions", http.StatusNotFound, "create it")
	}
	keys.down.Store(false)
	for _, s := range nodes {
		awaitOK(t, s, "/readyz") // no page has asked, since none is sent to such a node
		_ = s.Dial(t, "r", keys.token).CloseNow()
	}
}

// Kubernetes does not replace a StatefulSet's pod that is not ready, so a failing probe would block the corrected URL.
func TestSingleNodeWithoutKeysKeepsItsAPI(t *testing.T) {
	t.Parallel()
	s := weft.Start(t, newKeyServer(t).at("/jwks"))
	wantStatus(t, s, "/readyz", http.StatusServiceUnavailable, "status 404")
	wantStatus(t, s, "/readyz?api", http.StatusOK)
}

func TestSingleNodeWithoutKeysLeavesTheArchiveToItsHolder(t *testing.T) {
	if testing.Short() {
		t.Skip("waits for the next fetch of the keys")
	}
	t.Parallel()
	a, platform, _ := onPlatform(t)
	keys := newKeyServer(t)
	launch := func(name string) *clitest.Server {
		return weft.Launch(t, keys.at("/jwks.json"), "--archive-url", platform["WEFT_ARCHIVE_URL"], "--data-dir", t.TempDir(), "--node-name", name)
	}
	old := launch("old").Ready(t)
	keys.down.Store(true)
	next := launch("new")
	next.Await(t, "this node leaves the archive")
	_ = old.Dial(t, "r", keys.token).CloseNow()
	wantHolder(t, a, "old")

	keys.down.Store(false)
	_ = next.Ready(t).Dial(t, "r", keys.token).CloseNow()
	wantHolder(t, a, "new")
}

func TestAuthorizationWebhookThatIsDownLeavesTheNodeReady(t *testing.T) {
	t.Parallel()
	keys := newKeyServer(t)
	keys.down.Store(true)
	wantStatus(t, weft.Start(t, nil, "--auth-webhook-url", keys.URL), "/readyz", http.StatusOK)
}
