package integration

import (
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/weftsync/weft/internal/poll"
	"github.com/weftsync/weft/internal/program"
)

// The example application in docs/webhooks.md accepts webhooks only from Weft.
func TestWebhookExample(t *testing.T) {
	t.Parallel()
	const secret = "whsec_MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSwMfKQ9r8GKYqr"
	file := filepath.Join(t.TempDir(), "secret")
	if err := os.WriteFile(file, []byte(secret+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	address, api := freeAddr(t), "http://"+freeAddr(t)
	_, port, _ := net.SplitHostPort(address)
	cmd := exec.Command(need(t, node), "node/example.mjs", "../docs/webhooks.md")
	cmd.Env = append(program.Environment(), "PORT="+port, "WEBHOOK_SECRET="+secret, "WEFT_API_URL="+api)
	app, err := program.Start("the example", cmd)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(app.Kill)
	poll.Until(t, "the application to answer", func() bool {
		code, _, err := get("http://" + address)
		return err == nil && code == 401
	})

	s := startWeft(t, t.TempDir(), "--webhook-url", "http://"+address+"/weft", "--webhook-secret-file", file, "--webhook-allow-private", "--api-listen", strings.TrimPrefix(api, "http://"))
	c := join(t, s, "sketch", "ada")
	c.mustPatch(t, "m", `[{}]`)
	const want = "room.created sketch\nroom.occupied sketch\nsession.joined sketch\ndocument.changed sketch\n"
	poll.Until(t, "the application to receive the events", func() bool { return strings.Count(app.Log.String(), "\n") >= 4 })
	if app.Log.String() != want {
		t.Errorf("the application received\n%s", app.Log.String())
	}
	if code, document, err := get(api + "/v1/rooms/sketch/document?keys=welcome/Note"); err != nil || code != 200 || !strings.Contains(document, "Welcome to sketch") {
		t.Errorf("%d %s, error %v", code, document, err)
	}
}
