package server

import (
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/weftsync/weft/authz"
	"github.com/weftsync/weft/authz/jwtauth"
	"github.com/weftsync/weft/cmd/weft/internal/cli"
	"github.com/weftsync/weft/cmd/weft/internal/clitest"
	"github.com/weftsync/weft/cmd/weft/internal/settings"
	"github.com/weftsync/weft/internal/testutil/poll"
	"github.com/weftsync/weft/internal/testutil/program"
)

// readServer reads settings of the server as `weft serve` does.
func readServer(t *testing.T, log io.Writer, args ...string) *server {
	t.Helper()
	o := new(settings.Server)
	if problems := o.Read(o.Table(), settings.Sources{Command: "weft serve", Args: args}); len(problems) > 0 {
		t.Fatal(problems)
	}
	return newServer(o, o.Table(), cli.Build{}, newLogger(log, "info", "text"))
}

// A secret is rotated in three steps. No step rejects a token that is valid both before and after
// it.
func TestSecretsAreReloaded(t *testing.T) {
	path := filepath.Join(t.TempDir(), "secrets")
	write := func(text string) {
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	const other = "another-secret-of-more-than-32-bytes"
	write("\n  " + clitest.Secret + " \r\n\n")
	lines := new(program.Log)
	s := readServer(t, lines, "--auth-jwt-secret-file", path, "--auth-negative-ttl", "0s")
	files, log := &s.files, s.log
	auth, closeAuth, err := s.authorizer(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	defer closeAuth()
	good := func(secret string) bool {
		token, err := jwtauth.Mint([]byte(secret), jwtauth.MintConfig{Room: "r", TTL: time.Hour})
		if err != nil {
			t.Fatal(err)
		}
		_, err = auth.Authorize(t.Context(), authz.Info{RoomID: "r", ClientID: "c", Token: token})
		return err == nil
	}
	for _, step := range []struct {
		content    string
		old, young bool
		logged     string // since the step before
	}{
		{"\n  " + clitest.Secret + " \r\n\n", true, false, ""},
		{other + "\n" + clitest.Secret, true, true, "its new content is now in use"},
		{other + "\n", false, true, "its new content is now in use"},
		{"too short", false, true, `auth-jwt-secret-file: \"` + path + `\" has a secret, number 1 of 1, which has less than 16 bytes`},
		{"too short", false, true, ""},
		{"", false, true, "has no secret"},
		{clitest.Secret, true, false, "its new content is now in use"},
	} {
		write(step.content)
		before := len(lines.String())
		files.files[0].reload(t.Context(), log)
		if got := lines.String()[before:]; !strings.Contains(got, step.logged) || step.logged == "" && got != "" || strings.Contains(got, other) || strings.Contains(got, clitest.Secret) {
			t.Errorf("%q: logged %q, want %q", step.content, got, step.logged)
		}
		if old, young := good(clitest.Secret), good(other); old != step.old || young != step.young {
			t.Errorf("%q: old secret valid: %v, new secret valid: %v", step.content, old, young)
		}
	}
	if err := os.Remove(path); err != nil {
		t.Fatal(err)
	}
	files.files[0].reload(t.Context(), log)
	if !strings.Contains(lines.String(), "cannot be read: no such file") || !good(clitest.Secret) {
		t.Errorf("without the file: %s", lines)
	}
}

// The files are polled until stop is called.
func TestRotationRuns(t *testing.T) {
	path := clitest.WriteFile(t, "one")
	used := make(chan string)
	files := &rotation{log: newLogger(new(program.Log), "info", "text")}
	files.add(nil, nil)
	files.add(&settings.File{Setting: &settings.Setting{Name: "x"}, Path: path, Content: []byte("one")}, func(content []byte) error {
		used <- string(content)
		return nil
	})
	stop := files.start(time.Millisecond)
	// As Kubernetes does it: a link to another file.
	if err := os.Remove(path); err != nil {
		t.Fatal(err)
	}
	if err := os.Symlink(clitest.WriteFile(t, "two"), path); err != nil {
		t.Fatal(err)
	}
	select {
	case got := <-used:
		if got != "two" {
			t.Errorf("used %q", got)
		}
	case <-time.After(poll.Timeout):
		t.Error("the file is not read again")
	}
	stop()
}
