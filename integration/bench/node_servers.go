package main

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/weftsync/weft/integration/local"
)

// server is a side of the comparison. Both sides have a data directory, and accept tokens signed with the same secret.
// Unless args say otherwise, each saves at its default interval.
type server struct {
	name string
	weft string   // the program; empty for the published server
	args []string // for `weft serve`
}

// publishedSaveInterval is the default of the published server.
const publishedSaveInterval = 10 * time.Second

// secret signs the client tokens for both servers. It grants access to nothing else.
const (
	secret         = "weft-bench-weft-bench-weft-bench"
	secretVariable = "WEFT_AUTH_JWT_SECRET=" + secret
)

// preset is the rules of --rules, and --roles adds classroom.
const (
	preset    = "extends: woven-canvas\n"
	classroom = "identity: {user.userId: sub, user.name: name}\ndefaultRole: student\nroles: {student: {create: true, change: own, delete: own}}\n"
)

func chooseServers(t *trial) (baseline, candidate server) {
	baseline, candidate = server{name: "published"}, server{name: "weft", weft: t.weft}
	switch {
	case t.compression:
		baseline = server{name: "uncompressed", weft: t.weft, args: []string{"--compression=false"}}
		candidate.args = []string{"--compression=true"}
	case t.rules || t.roles:
		file, text := filepath.Join(t.tempDir(), "rules.yaml"), preset
		if t.roles {
			text += classroom
		}
		t.check(os.WriteFile(file, []byte(text), 0o644))
		baseline = server{name: "no rules", weft: t.weft}
		candidate.args = []string{"--rules-file", file}
	case t.against != "":
		baseline = server{name: "against", weft: t.against}
	}
	return baseline, candidate
}

func (s server) start(t *trial, data string) *local.Node {
	node := s.newNode(t, data)
	t.start(node)
	return node
}

// newNode returns the server, which has not started yet.
func (s server) newNode(t *trial, data string) (node *local.Node) {
	var err error
	if s.weft == "" {
		node, err = local.NewPublished(t.published, data, "--save-ms", fmt.Sprint(publishedSaveInterval.Milliseconds()))
	} else {
		node, err = local.NewSingle(s.weft, data, s.args...)
	}
	t.check(err)
	node.Name, node.Env = s.name, []string{secretVariable}
	return node
}

// token returns a JWT that both servers accept.
func token(room string) string {
	encode := base64.RawURLEncoding.EncodeToString
	claims := fmt.Appendf(nil, `{"roomId":%q,"sub":"user of %[1]s","canWrite":true,"exp":%d}`, room, time.Now().Add(2*time.Hour).Unix())
	text := encode([]byte(`{"alg":"HS256","typ":"JWT"}`)) + "." + encode(claims)
	mac := hmac.New(sha256.New, []byte(secret))
	mac.Write([]byte(text))
	return text + "." + encode(mac.Sum(nil))
}
