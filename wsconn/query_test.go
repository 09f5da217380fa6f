package wsconn

import (
	"math/rand/v2"
	"net/url"
	"slices"
	"strings"
	"testing"
)

var parameters = []string{"roomId", "clientId", "token"}

// The parsed values match net/url's wherever net/url can parse the query.
func TestQueryValuesMatchStandardLibrary(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	words := []string{
		"roomId", "room%49d", "%72%6F%6f%6D%49%64", "roomI", "roomId%", "roomId%4", "clientId", "%63lientId", "token", "tok%65n", "%74oken%", "tokens",
		"=", "=", "=", "&", "&", "&", "+", "%20", "%26", "%3D", "a", "é", "%C3%A9", "",
	}
	for range 20_000 {
		var b strings.Builder
		for range random.IntN(20) {
			b.WriteString(words[random.IntN(len(words))])
		}
		query := b.String()
		want, err := url.ParseQuery(query)
		if err != nil {
			continue
		}
		if got := values(query, parameters...); !slices.Equal(got, []string{want.Get("roomId"), want.Get("clientId"), want.Get("token")}) {
			t.Fatalf("%q has %q", query, got)
		}
	}
}

// An untrusted query can be as long as the longest request line the server accepts.
func TestLongQueryTakesNoMemory(t *testing.T) {
	for _, part := range []string{"&", "%&", "+&", "%zz=&", "%72oomI%&", "x=%&"} {
		query := strings.Repeat(part, 60_000/len(part))
		if n := testing.AllocsPerRun(10, func() { values(query, parameters...) }); n > 5 {
			t.Errorf("repeating %q allocates %v times", part, n)
		}
	}
}

func TestLongListOfProxiesTakesNoMemory(t *testing.T) {
	lines := []string{strings.Repeat(",", 60_000), "192.0.2.1"}
	if n := testing.AllocsPerRun(10, func() {
		for hop := range hopsBack(lines) {
			if hop == "" {
				break
			}
		}
	}); n > 5 {
		t.Errorf("it allocates %v times", n)
	}
}
