package authz_test

import (
	"encoding/base64"
	"testing"

	"github.com/weftsync/weft/authz"
)

func TestInsecureTakesOnlyTheSubOfAJWTForTheSubject(t *testing.T) {
	jwt := func(claims string) string {
		return "e30." + base64.RawURLEncoding.EncodeToString([]byte(claims)) + ".x"
	}
	for token, want := range map[string]string{
		jwt(`{"sub":"ada"}`): "ada", jwt(`{"sub":17}`): "17", jwt(`{"sub":{}}`): "", jwt(`[`): "", "secret": "", "a.b.c": "",
	} {
		if g, err := (authz.Insecure{}).Authorize(t.Context(), authz.Info{Token: token}); err != nil || g.Subject != want {
			t.Errorf("%s: %q, %v", token, g.Subject, err)
		}
	}
}

func TestInsecureBelievesARole(t *testing.T) {
	const claims = `{"role":"teacher","name":"Ada"}`
	token := "e30." + base64.RawURLEncoding.EncodeToString([]byte(claims)) + ".x"
	if g, err := (authz.Insecure{}).Authorize(t.Context(), authz.Info{Token: token}); err != nil || g.Role != "teacher" || string(g.Claims) != claims {
		t.Errorf("%+v, %v", g, err)
	}
}
