//go:build platform

package platform

import (
	"net/url"
	"os"
	"os/exec"
	"regexp"
	"testing"
	"time"

	"github.com/weftsync/weft/authz/jwtauth"
	"github.com/weftsync/weft/internal/testutil/s3test"
	"github.com/weftsync/weft/store/archive/archivetest"
)

// startBucket returns the URL of an empty bucket.
func startBucket(t *testing.T) string {
	server, err := s3test.Start(new(archivetest.Memory))
	must(t, err)
	t.Cleanup(server.Close)
	return server.ArchiveURL()
}

func initArchive(t *testing.T, weft, url string) {
	t.Helper()
	if out, err := exec.Command(weft, "archive", "init", "--archive-url", url).CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
}

// asUser returns a database's URL for another user, whose password is its name.
func asUser(t *testing.T, database, user string) string {
	u, err := url.Parse(database)
	must(t, err)
	u.User = url.UserPassword(user, user)
	return u.String()
}

// documentedSQL returns the statements that the upgrade step gives for a restricted user.
func documentedSQL(t *testing.T) string {
	page, err := os.ReadFile("../../docs/upgrading.md")
	must(t, err)
	return string(regexp.MustCompile("(?s)```sql\n(.*?)```").FindSubmatch(page)[1])
}

func mint(t *testing.T, room string) string {
	token, err := jwtauth.Mint([]byte(secret), jwtauth.MintConfig{Room: room, Write: true, TTL: time.Hour})
	must(t, err)
	return token
}
