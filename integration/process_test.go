package integration

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/weftsync/weft/internal/testutil/poll"
	"github.com/weftsync/weft/internal/wire/canvas"
)

func TestRefusalsSayWhy(t *testing.T) {
	t.Parallel()
	s := startNodes(t, newData(t))
	good := token("r", true, time.Hour)
	cases := []struct {
		name, url string
		status    int
		label     string // Weft-Reason header value
		words     string // "" matches any non-empty text
	}{
		{"no room", s.url("", "c", good), 400, "bad_request", "Missing roomId query parameter"},
		{"no client", s.url("r", "", good), 400, "bad_request", "Missing clientId query parameter"},
		{"no token", s.url("r", "c", ""), 401, "bad_token", "Missing token query parameter, and no token in the header Sec-WebSocket-Protocol, which every proxy must pass on"},
		{"nothing", "ws://" + s.all[0].addr + "/any/path", 400, "bad_request", "Missing roomId query parameter"},
		{"forged", s.url("r", "c", forge(good)), 401, "bad_token", ""},
		{"no JWT", s.url("r", "c", "hello"), 401, "bad_token", ""},
		{"expired", s.url("r", "c", token("r", true, -time.Hour)), 401, "expired_token", "expired"},
		{"another room's token", s.url("r", "c", token("r2", true, time.Hour)), 403, "wrong_room", "room"},
		{"unsigned", s.url("r", "c", "eyJhbGciOiJub25lIn0."+strings.Split(good, ".")[1]+"."), 401, "bad_token", ""},
	}
	for _, c := range cases {
		_, err := dial(c.url)
		var no *canvas.Refusal
		if !errors.As(err, &no) || no.Status != c.status || no.Reason != c.label || no.Text == "" || !strings.Contains(no.Text, c.words) {
			t.Errorf("%s: %v, want status %d, %s, with %q", c.name, err, c.status, c.label, c.words)
		}
		if err != nil && strings.Contains(err.Error(), "eyJ") {
			t.Errorf("%s: the answer holds the token: %v", c.name, err)
		}
	}
}

// The published client sends its first frame as soon as the socket opens, and a proxy may deliver
// the upgrade request and the frame together.
func TestFramesSentWithTheHandshakeAreKept(t *testing.T) {
	t.Parallel()
	s := startNodes(t, newData(t))
	var frames []string
	for i := range 200 {
		frames = append(frames, fmt.Sprintf(`{"type":"patch","messageId":"m%d","documentPatches":[{"k/A":{"_exists":true,"n":%d,"pad":%q}}]}`,
			i, i, strings.Repeat("p", 10*i)))
	}
	c := rawDial(t, s.url("early", "c", token("early", true, time.Hour)), frames...)
	c.upgraded(t)
	acks := 0
	for acks < len(frames) {
		op, text, err := c.readFrame()
		if err != nil || op != 1 {
			t.Fatalf("after %d acks: opcode %d, %v", acks, op, err)
		}
		if bytes.Contains(text, []byte(`"ack"`)) {
			if want := fmt.Sprintf(`"m%d"`, acks); !bytes.Contains(text, []byte(want)) {
				t.Fatalf("ack %d is %s", acks, text)
			}
			acks++
		}
	}
}

func TestExpiredTokenEndsTheSessionUnlessRefreshed(t *testing.T) {
	t.Parallel()
	s := startNodes(t, newData(t), "--token-grace", "100ms")
	short := token("r", true, 5*time.Second)
	notRefreshing := mustDial(t, s.url("r", "lazy", short))
	refreshing := mustDial(t, s.url("r", "keen", short))
	refreshing.awaitCount(t, 2)
	refreshing.send(fmt.Sprintf(`{"type":"auth-refresh","token":%q}`, token("r", true, time.Hour)))
	if why := notRefreshing.mustEnd(t); why.Code != 1008 || !strings.Contains(why.Reason, "expired") {
		t.Errorf("the one whose token expired: %v", why)
	}
	refreshing.awaitCount(t, 1)
	refreshing.mustPatch(t, "m", `[{}]`)
}

func TestShutdownSavesAndAsksClientsToReconnect(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	s := startWeft(t, dir, "--save-interval", "1h")
	const rooms = 20
	clients := make([]*wsClient, rooms)
	for i := range clients {
		room := fmt.Sprintf("room-%d", i)
		clients[i] = join(t, s, room, "c")
		clients[i].mustPatch(t, "m", fmt.Sprintf(`[{"k/A":{"_exists":true,"is":%d}}]`, i))
		if got := roomFile(t, dir, room); got != nil {
			t.Fatalf("%s was saved too early: %s", room, got)
		}
	}
	if err := s.Signal(syscall.SIGTERM); err != nil {
		t.Fatal(err)
	}
	for i, c := range clients {
		if why := c.mustEnd(t); why.Code != 1012 {
			t.Errorf("room %d: %v, want 1012", i, why)
		}
	}
	if code := s.exitCode(t); code != 0 {
		t.Errorf("exit code %d", code)
	}
	for i := range clients {
		room := fmt.Sprintf("room-%d", i)
		if got := roomFile(t, dir, room); !bytes.Contains(got, fmt.Appendf(nil, `"is":%d`, i)) {
			t.Errorf("%s was saved as %q", room, got)
		}
	}
}

// `timeout` sends its signal twice. A later signal makes weft report what is unsaved, and only the
// next one forces an exit.
func TestOnlyThirdSignalExitsImmediately(t *testing.T) {
	t.Parallel()
	s := startWeft(t, filepath.Join(t.TempDir(), "data"), "--save-interval", "1h")
	join(t, s, "lost", "c").mustPatch(t, "m", `[{"k/A":{"_exists":true}}]`)
	if err := os.RemoveAll(s.dir); err != nil { // so that there is something to wait for
		t.Fatal(err)
	}
	signal := func() {
		t.Helper()
		if err := s.Signal(syscall.SIGTERM); err != nil && !errors.Is(err, os.ErrProcessDone) {
			t.Fatal(err)
		}
	}
	began := time.Now()
	var last time.Time
	poll.Until(t, "weft to say what is not saved", func() bool {
		said := strings.Contains(s.Log.String(), "still shutting down")
		if !said && time.Since(last) > 600*time.Millisecond { // one signal too many ends weft before it logs
			signal()
			last = time.Now()
		}
		return said
	})
	if took := time.Since(began); took < time.Second || !strings.Contains(s.Log.String(), "lost") {
		t.Errorf("after %v it says:\n%s", took, s.Log)
	}
	poll.Until(t, "weft to end", func() bool {
		signal()
		select {
		case <-s.Exited():
			return true
		default:
			return false
		}
	})
	if code := s.exitCode(t); code != 128+int(syscall.SIGTERM) {
		t.Errorf("exit code %d, want 143", code)
	}
}

func TestBadSettingsAreOneLineAndExitCodeTwo(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	config := filepath.Join(dir, "weft.yaml")
	if err := os.WriteFile(config, []byte("save-intervall: 2s\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	withSecret := []string{"WEFT_AUTH_JWT_SECRET=" + secret}
	cases := []struct {
		name string
		env  []string
		args []string
		want string
	}{
		{"no auth", nil, nil, "--auth-jwt-secret"},
		{"no auth says --dev", nil, nil, "--dev"},
		{"two kinds of auth", withSecret, []string{"--dev"}, "auth-jwt-secret"},
		{"duration", withSecret, []string{"--save-interval", "soon"}, "save-interval"},
		{"duration in the environment", append([]string{"WEFT_SAVE_INTERVAL=soon"}, withSecret...), nil, "WEFT_SAVE_INTERVAL"},
		{"store", withSecret, []string{"--store", "tape"}, "store"},
		{"address", withSecret, []string{"--listen", "nowhere"}, "listen"},
		{"size", withSecret, []string{"--max-message-bytes", "-1"}, "max-message-bytes"},
		{"unknown flag", withSecret, []string{"--no-such-flag"}, "no-such-flag"},
		{"unknown key in the file", withSecret, []string{"--config", config}, "save-intervall"},
		{"missing file", withSecret, []string{"--config", "none.yaml"}, "none.yaml"},
	}
	for _, c := range cases {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			args := append([]string{"serve", "--listen", freeAddr(t), "--admin-listen", freeAddr(t), "--data-dir", t.TempDir()}, c.args...)
			cmd := exec.Command(need(t, weftBinary), args...)
			cmd.Env = append([]string{"PATH=" + os.Getenv("PATH")}, c.env...)
			s := launch(t, "weft", cmd, "")
			code := s.exitCode(t)
			out := strings.TrimRight(s.Log.String(), "\n")
			if code != 2 {
				t.Errorf("exit code %d, want 2", code)
			}
			if out == "" || strings.Contains(out, "\n") || !strings.Contains(out, c.want) {
				t.Errorf("it should say one line with %q in it, not:\n%s", c.want, out)
			}
			if strings.Contains(out, secret) {
				t.Errorf("the secret is shown: %s", out)
			}
		})
	}
}

// An unusable folder is not an invalid setting, but weft must refuse to start and name the folder.
func TestUnusableDataFolderIsReported(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "a-file")
	if err := os.WriteFile(file, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	used := startWeft(t, t.TempDir())
	for dir, want := range map[string]string{file: "a file", used.dir: "another process"} {
		s := launchWeft(t, dir)
		if code := s.exitCode(t); code == 0 {
			t.Errorf("%s: exit code 0", dir)
		}
		if out := s.Log.String(); !strings.Contains(out, dir) || !strings.Contains(out, want) {
			t.Errorf("%s: it should say %q, not:\n%s", dir, want, out)
		}
	}
}
