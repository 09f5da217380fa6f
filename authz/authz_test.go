package authz_test

import (
	"bytes"
	"context"
	"fmt"
	"log/slog"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/weftsync/weft/authz"
	"github.com/weftsync/weft/authz/internal/authztest"
	"github.com/weftsync/weft/room"
)

func TestDenyFitsACloseFrame(t *testing.T) {
	for _, tc := range []struct{ name, in, want string }{
		{"short", "ask the owner", "ask the owner"},
		{"exact", strings.Repeat("a", 123), strings.Repeat("a", 123)},
		{"long", strings.Repeat("a", 124), strings.Repeat("a", 123)},
		{"truncated between characters", strings.Repeat("a", 122) + "é", strings.Repeat("a", 122)},
		{"four byte characters", strings.Repeat("🧵", 40), strings.Repeat("🧵", 30)},
		{"very long", strings.Repeat("é", 1<<20), strings.Repeat("é", 61)},
		{"control characters", "a\r\nb\x00c", "a  b c"},
		{"invalid", "a\xffb", "a\uFFFDb"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			if got := authztest.Refused(t, authz.Deny(tc.in)); got != tc.want {
				t.Errorf("got %q, want %q", got, tc.want)
			}
		})
	}
}

func TestInfoPrintsNoToken(t *testing.T) {
	info := authz.Info{RoomID: "r1", ClientID: "c1", Token: "s3cr3t", Request: httptest.NewRequest("GET", "/?token=s3cr3t", nil)}
	var out bytes.Buffer
	for _, f := range []string{"%v", "%+v", "%#v", "%s", "%q"} {
		fmt.Fprintf(&out, f+"\n", info)
	}
	slog.New(slog.NewTextHandler(&out, nil)).Info("text", "info", info)
	slog.New(slog.NewJSONHandler(&out, nil)).Info("json", "info", info)
	if text := out.String(); strings.Contains(text, "s3cr3t") || !strings.Contains(text, "r1") {
		t.Errorf("printed:\n%s", text)
	}
}

func TestInsecure(t *testing.T) {
	g, err := authz.Insecure{}.Authorize(context.Background(), authz.Info{RoomID: "r", ClientID: "c", Token: "x"})
	if err != nil || g.Permission != room.ReadWrite || g.Metadata != nil || !g.Expires.IsZero() {
		t.Errorf("got %+v, %v", g, err)
	}
	if g, err := (authz.Insecure{}).Authorize(context.Background(), authz.Info{RoomID: "r", ClientID: "c", Token: authz.InsecureReader}); err != nil || g.Permission != room.ReadOnly {
		t.Errorf("a reader gets %+v, %v", g, err)
	}
	_, err = authz.Insecure{}.Authorize(context.Background(), authz.Info{RoomID: "r", ClientID: "c"})
	authztest.Refused(t, err)
}

func TestDeniedIsFoundInWrappedErrors(t *testing.T) {
	var a authz.Authorizer = authz.AuthorizerFunc(func(context.Context, authz.Info) (room.Grant, error) {
		return room.Grant{}, fmt.Errorf("member list: %w", authz.Deny("ask the owner"))
	})
	_, err := a.Authorize(context.Background(), authz.Info{})
	if got := authztest.Refused(t, err); got != "ask the owner" {
		t.Errorf("got %q", got)
	}
}

func TestInsecureWithoutTokenIsBadToken(t *testing.T) {
	_, err := authztest.Authorize(authz.Insecure{}, "r", "")
	authztest.ExpectKind(t, "insecure", err, authz.BadToken)
}
