package commands

import (
	"reflect"
	"testing"
	"time"

	"github.com/weftsync/weft/authz/jwtauth"
	"github.com/weftsync/weft/cmd/weft/internal/clitest"
	"github.com/weftsync/weft/internal/wire/canvas"
	"github.com/weftsync/weft/room"
)

func TestBanAndGrant(t *testing.T) {
	s := weft.Start(t, clitest.WithSecret)
	url := "http://" + s.Admin
	token, err := jwtauth.Mint([]byte(clitest.Secret), jwtauth.MintConfig{Room: "r", Metadata: []byte(`{"sub":"robert"}`), Write: true, TTL: time.Hour})
	must(t, err)
	tab := s.Dial(t, "r", token)
	contains(t, asks(t, url, 2, "ban", "r", "robert"), "--for")
	contains(t, asks(t, url, 2, "grant", "r", "robert", "--for", "1h"), "--permissions, --role or both")
	contains(t, asks(t, url, 0, "ban", "r", "robret", "--for", "1h"), "no session has that subject now, did you mean robert?")
	contains(t, asks(t, url, 0, "grant", "r", "robert", "--for", "1h", "--permissions", "readwrite"), "lasts for 1h and gives readwrite permissions with the token's role\n")
	contains(t, asks(t, url, 0, "grant", "r", "robert", "--for", "1h", "--permissions", "readonly"),
		"gives readonly permissions with the token's role; it replaces a grant of readwrite permissions with the token's role\n")
	contains(t, asks(t, url, 0, "sessions", "r"), "readonly", "robert")
	contains(t, asks(t, url, 0, "ban", "r", "robert", "--for", "10m", "--reason", "no spam", "--json"), `"reason":"no spam"`)
	if end := clitest.AwaitClose(t, tab); end != (canvas.End{Code: 1008, Reason: "no spam"}) {
		t.Error(end)
	}
	contains(t, asks(t, url, 0, "subjects", "r"), "robert   readonly", "no spam")
	contains(t, asks(t, url, 0, "ban", "r", "robert", "--lift"), "is lifted")
	contains(t, asks(t, url, 1, "ban", "r", "robert", "--lift"), "not banned")
}

func TestExportAndImportKeepMeasures(t *testing.T) {
	from, to, backup, ctx := newSite(t), newSite(t), t.TempDir(), t.Context()
	ban, promotion := room.Measure{Subject: "a/b", Ban: true, Reason: "spam"}, room.Measure{Subject: "a/b", Permission: room.ReadWrite, Role: new("")}
	mute := room.Measure{Subject: "a/b", Permission: room.ReadOnly}
	from.write(t, "drawn", "x")
	for _, id := range []string{"drawn", "unborn"} {
		must(t, from.Moderate(ctx, id, ban, 2*time.Hour), from.Moderate(ctx, id, promotion, 2*time.Hour))
	}
	must(t, to.Moderate(ctx, "drawn", mute, time.Hour))
	asks(t, from.url, 0, "export", "--dir", backup)
	asks(t, to.url, 0, "import", backup, "--verify")
	for id, want := range map[string][]room.Measure{"drawn": {mute, ban}, "unborn": {ban, promotion}} {
		got, err := to.Measures(ctx, id)
		for i := range got {
			got[i].Until = 0
		}
		if err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("%s has %+v, %v", id, got, err)
		}
	}
}
