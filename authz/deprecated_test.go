package authz_test

import (
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/weftsync/weft/authz"
	"github.com/weftsync/weft/room"
)

func TestDeprecatedJWT(t *testing.T) {
	secret, claims := []byte("0123456789abcdef0123456789abcdef"), authz.ClaimNames{Room: "board"}
	token, err := authz.Mint(secret, authz.MintConfig{Room: "r", Write: true, TTL: time.Hour, Claims: claims})
	if err != nil {
		t.Fatal(err)
	}
	a, err := authz.NewJWT(t.Context(), authz.JWTConfig{Secret: secret, Claims: claims})
	if err != nil {
		t.Fatal(err)
	}
	defer a.Close()
	if grant, err := a.Authorize(t.Context(), authz.Info{RoomID: "r", ClientID: "c", Token: token}); err != nil || grant.Permission != room.ReadWrite {
		t.Errorf("its room: %v, %v", grant, err)
	}
	if _, err := a.Authorize(t.Context(), authz.Info{RoomID: "other", ClientID: "c", Token: token}); !errors.As(err, new(*authz.Denied)) {
		t.Errorf("another room: %v", err)
	}
	if a, err := authz.NewJWT(t.Context(), authz.JWTConfig{}); a != nil || err == nil {
		t.Errorf("without a key: %v, %v", a, err)
	}
}

func TestDeprecatedWebhook(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		io.WriteString(w, `{"permissions":"readonly"}`)
	}))
	defer server.Close()
	a, err := authz.NewWebhook(authz.WebhookConfig{URL: server.URL})
	if err != nil {
		t.Fatal(err)
	}
	defer a.Close()
	if grant, err := a.Authorize(t.Context(), authz.Info{RoomID: "r", ClientID: "c", Token: "t"}); err != nil || grant.Permission != room.ReadOnly {
		t.Errorf("%v, %v", grant, err)
	}
	if a, err := authz.NewWebhook(authz.WebhookConfig{}); a != nil || err == nil {
		t.Errorf("without a URL: %v, %v", a, err)
	}
}
