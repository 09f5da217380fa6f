package jwtauth

import (
	"strings"
	"testing"
	"time"

	"github.com/weftsync/weft/authz/internal/authztest"
	"github.com/weftsync/weft/internal/text/naming"
)

// No value of the role claim refuses a token, and only the lack of one gives the default role.
func TestRoleClaim(t *testing.T) {
	j := newJWT(t, Config{Secret: secret})
	for _, c := range []struct {
		value any
		want  string
	}{
		{"teacher", "teacher"}, {"", ""}, {nil, ""}, {7, naming.InvalidRole}, {false, naming.InvalidRole}, {[]any{"teacher", 7}, naming.InvalidRole},
		{"\x00", naming.InvalidRole}, {strings.Repeat("x", 1000), naming.InvalidRole},
	} {
		token := authztest.Must(Mint(secret, MintConfig{Room: "r", TTL: time.Hour, Now: clock, Extra: map[string]any{"role": c.value, "name": "Ada"}}))
		if g, err := authztest.Authorize(j, "r", token); err != nil || g.Role != c.want || !strings.Contains(string(g.Claims), `"name":"Ada"`) {
			t.Errorf("%v: %+v, %v", c.value, g, err)
		}
	}
}

func TestAnotherClaimMayBeCalledRole(t *testing.T) {
	c := MintConfig{Room: "r", TTL: time.Hour, Now: clock, Metadata: []byte(`{}`), Claims: ClaimNames{Metadata: "role"}}
	if _, err := authztest.Authorize(newJWT(t, Config{Secret: secret, Claims: c.Claims}), "r", authztest.Must(Mint(secret, c))); err != nil {
		t.Error(err)
	}
	c.Role = "teacher"
	if _, err := Mint(secret, c); err == nil {
		t.Error("the role has replaced the metadata")
	}
}
