package roomhttp

import (
	"math"
	"testing"
	"time"

	"github.com/weftsync/weft/internal/assembly/revoke"
	"github.com/weftsync/weft/room"
)

func TestRevocations(t *testing.T) {
	list := revoke.New(nil)
	x := start(t, func(c *Config) { c.Revocations = list })
	const path = "/v1/revocations"
	const bad, none = `{"title":"Bad Request","status":400,"detail":"*"}`, `{"title":"Not Found","status":404,"detail":"*"}`
	x.get(path).is(200, `{"items":[],"next":null}`)
	x.do("POST", path, `{"jti":"t/1","ttl":"1h"}`).is(201, `{"id":"jti:t/1","jti":"t/1","until":"*"}`)
	x.do("POST", path, `{"subject":"ada","ttl":"24h"}`).is(201, `{"id":"subject:ada","subject":"ada","until":"*"}`)
	x.do("POST", path, `{"clientId":"c","ttl":"30s"}`).is(201, `{"id":"clientId:c","clientId":"c","until":"*"}`)
	x.get(path+"?limit=2").is(200, `{"items":[{"id":"clientId:c","clientId":"c","until":"*"},{"id":"jti:t/1","jti":"t/1","until":"*"}],"next":"jti:t/1"}`)
	if !list.Holds("c", room.Grant{}) || !list.Holds("x", room.Grant{Subject: "ada"}) || !list.Holds("x", room.Grant{TokenID: "t/1"}) || list.Holds("x", room.Grant{}) {
		t.Error("the wrong target was revoked")
	}
	x.do("DELETE", path+"/jti:t%2F1", "").is(204, "")
	x.do("DELETE", path+"?clientId=c", "").is(204, "")
	x.do("DELETE", path+"?clientId=c", "").is(404, none)
	x.do("DELETE", path+"/subject:bob", "").is(404, none)
	x.do("DELETE", path, "").is(400, bad)
	x.do("POST", path, `{"subject":"bob","ttl":"24h"}`).is(201, `"*"`)
	x.do("DELETE", path, `{"subject":"bob"}`).is(204, "")
	x.do("POST", path, `{"subject":"bob","ttl":"24h"}`).is(201, `"*"`)
	x.do("DELETE", path, `{"subject":"bob","ttl":"24h"}`).is(204, "")
	x.do("DELETE", path, `{"subject":"bob"}`).is(404, none)
	x.do("POST", path, `{"subject":9007199254740993,"ttl":"1h"}`).is(201, `{"id":"subject:9007199254740993","subject":"9007199254740993","until":"*"}`)
	x.do("DELETE", path+"?subject=9007199254740993", "").is(204, "")
	x.do("POST", path, `{"jti":"17","subject":null,"ttl":"1h"}`).is(201, `"*"`)
	x.do("DELETE", path, `{"jti":17}`).is(204, "")
	x.do("POST", path, `{"subject":true,"ttl":"1h"}`).is(400, bad)
	x.do("DELETE", path, `{"who":"bob"}`).is(400, bad)
	x.get(path).is(200, `{"items":[{"id":"subject:ada","subject":"ada","until":"*"}],"next":null}`)
	for _, body := range []string{`{}`, `{"ttl":"1h"}`, `{"jti":"a"}`, `{"jti":"a","ttl":"0s"}`, `{"jti":"a","ttl":"soon"}`, `{"jti":"a","subject":"b","ttl":"1h"}`, `{"sub":"a","ttl":"1h"}`} {
		x.do("POST", path, body).is(400, bad)
	}
	start(t).get(path).is(404, none)
}

func TestSubjectsOfChanges(t *testing.T) {
	for metadata, want := range map[string]string{
		`{"sub":"ada"}`: "ada", `{"sub":9007199254740993}`: "9007199254740993", `{"subject":17,"sub":"ada"}`: "17",
		`{"subject":{},"sub":17}`: "17", `{"sub":true}`: "unknown", `[17]`: "unknown",
	} {
		s, got := subjects{}, "unknown"
		err := s.learn([]byte(`{"joined":[{"clientId":"c","metadata":` + metadata + `}]}`))
		if s["c"] != nil {
			got = *s["c"]
		}
		if err != nil || got != want {
			t.Errorf("%s: %s, %v", metadata, got, err)
		}
	}
}

func TestRevocationLastsForDays(t *testing.T) {
	x := start(t, func(c *Config) { c.Revocations = revoke.New(nil) })
	var made struct{ Until time.Time }
	x.do("POST", "/v1/revocations", `{"subject":"ada","ttl":"30d"}`).is(201, `"*"`).decode(&made)
	if days := time.Until(made.Until).Hours() / 24; math.Round(days) != 30 {
		t.Errorf("it lasts for %v days", days)
	}
	for _, ttl := range []string{"0d", "-1d", "d", "11y", "4000000000d"} {
		x.do("POST", "/v1/revocations", `{"subject":"ada","ttl":"`+ttl+`"}`).refused(400, "ttl must be")
	}
}
