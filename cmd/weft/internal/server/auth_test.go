package server

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/coder/websocket"
	"github.com/golang-jwt/jwt/v5"

	"github.com/weftsync/weft/cmd/weft/internal/clitest"
	"github.com/weftsync/weft/internal/wire/canvas"
)

// joinStatus returns the status with which a server answers a socket for the room r.
func joinStatus(t *testing.T, address, token string, header http.Header) int {
	t.Helper()
	socket, response, err := websocket.Dial(t.Context(), canvas.URL("ws://"+address, "r", "c", token), &websocket.DialOptions{HTTPHeader: header})
	if response == nil {
		t.Fatal(err)
	}
	if err == nil {
		_ = socket.CloseNow()
	}
	return response.StatusCode
}

func signClaims(t *testing.T, secret string, claims jwt.MapClaims) string {
	t.Helper()
	token, err := jwt.NewWithClaims(jwt.SigningMethodHS256, claims).SignedString([]byte(secret))
	if err != nil {
		t.Fatal(err)
	}
	return token
}

func TestTokenNeedsAnExpiry(t *testing.T) {
	token := signClaims(t, clitest.Secret, jwt.MapClaims{"roomId": "r"})
	for flags, want := range map[string]int{"": http.StatusUnauthorized, "--auth-require-exp=false": http.StatusSwitchingProtocols} {
		if got := joinStatus(t, weft.Start(t, clitest.WithSecret, strings.Fields(flags)...).Listen, token, nil); got != want {
			t.Errorf("%q: status %d, want %d", flags, got, want)
		}
	}
}

func TestSecretFileCountsWithItsLineEnding(t *testing.T) {
	fromFile := weft.Start(t, nil, "--auth-jwt-secret-file", clitest.WriteFile(t, clitest.Secret+"\n"))
	fromVariable := weft.Start(t, clitest.WithSecret)
	for ending, want := range map[string]bool{"": true, "\n": true, "\r\n": true, " ": false} {
		token := signClaims(t, clitest.Secret+ending, jwt.MapClaims{"roomId": "r", "exp": time.Now().Add(time.Hour).Unix()})
		if got := joinStatus(t, fromFile.Listen, token, nil); (got == http.StatusSwitchingProtocols) != want {
			t.Errorf("%q, from a file: status %d", ending, got)
		}
		if got := joinStatus(t, fromVariable.Listen, token, nil); (got == http.StatusSwitchingProtocols) != (ending == "") {
			t.Errorf("%q, from a variable: status %d", ending, got)
		}
	}
}

func TestWebhookGetsNoCookiesFromAnotherOrigin(t *testing.T) {
	app := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if body, _ := io.ReadAll(r.Body); !strings.Contains(string(body), "login=ada") {
			w.WriteHeader(http.StatusUnauthorized)
		}
		fmt.Fprint(w, `{"permissions":"readwrite"}`)
	}))
	defer app.Close()
	s := weft.Start(t, nil, "--auth-webhook-url", app.URL, "--auth-webhook-headers", "cookie")
	const other = "https://other.example.com"
	for origin, want := range map[string]int{other: http.StatusUnauthorized, "null": http.StatusUnauthorized, "http://" + s.Listen: http.StatusSwitchingProtocols} {
		if got := joinStatus(t, s.Listen, "cookie", http.Header{"Origin": {origin}, "Cookie": {"login=ada"}}); got != want {
			t.Errorf("%s: status %d, want %d", origin, got, want)
		}
	}
	file, err := http.NewRequestWithContext(t.Context(), http.MethodGet, "http://"+s.Listen+"/?roomId=r&clientId=c&file=f", nil)
	if err != nil {
		t.Fatal(err)
	}
	file.Header = http.Header{"Origin": {other}, "Cookie": {"login=ada"}, "Authorization": {"Bearer cookie"}}
	response, err := http.DefaultClient.Do(file)
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusUnauthorized {
		t.Errorf("a file: status %d", response.StatusCode)
	}
	if s.End(t); strings.Count(s.Log.String(), "--allowed-origins") != 1 {
		t.Errorf("the log should say once what to set:\n%s", s.Log)
	}
}

// That is what most releases of nginx send for a plain proxy_pass.
func TestAPIWithoutKeysRefusesHTTP10(t *testing.T) {
	s := weft.Start(t, clitest.WithSecret)
	for version, want := range map[string]int{"1.0": http.StatusForbidden, "1.1": http.StatusOK} {
		conn, err := net.Dial("tcp", s.Admin)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = conn.Close() })
		fmt.Fprintf(conn, "GET /v1/rooms HTTP/%s\r\nHost: %s\r\n\r\n", version, s.Admin)
		response, err := http.ReadResponse(bufio.NewReader(conn), nil)
		if err != nil {
			t.Fatal(err)
		}
		if _ = response.Body.Close(); response.StatusCode != want {
			t.Errorf("HTTP/%s: status %d, want %d", version, response.StatusCode, want)
		}
	}
}
