package roomhttp

import (
	"fmt"
	"testing"

	"github.com/weftsync/weft/internal/engine/rules"
	"github.com/weftsync/weft/room"
)

func TestSubjects(t *testing.T) {
	x := start(t)
	const subjects, bob = "/v1/rooms/r/subjects", "/v1/rooms/r/subjects/school%2Fbob"
	c := x.join("r", "school/bob")
	session := "/v1/rooms/r/sessions/" + c.session.ID()
	for _, bad := range []string{`{"ttl":"1h"}`, `{"permissions":"readonly"}`, `{"ttl":"1h","permissions":"read"}`, `{"ttl":"1h","role":"teacher"}`} {
		x.do("PUT", bob+"/grant", bad).is(400, `"*"`)
	}
	x.get(bob).is(200, `{"subject":"school/bob"}`)
	x.do("PUT", bob+"/grant", `{"ttl":"1h","permissions":"readonly","role":null}`).is(204, "")
	x.do("PATCH", session, `{"permissions":"readwrite"}`).is(409, `"*"`)
	x.do("PATCH", session, `{"metadata":null}`).is(200,
		`{"id":"*","clientId":"*","subject":"school/bob","permissions":"readonly","metadata":null,"node":"*","connectedAt":"*"}`)
	x.do("PUT", bob+"/ban", `{"ttl":"1h","reason":"spam"}`).is(204, "")
	c.isClosed("spam")

	x.get("/v1/rooms/r/bans").is(200, `{"items":[],"next":null}`)
	x.do("DELETE", "/v1/rooms/r/bans", "").is(204, "")
	x.get(subjects).is(200,
		`{"items":[{"subject":"school/bob","ban":{"until":"*","reason":"spam"},"grant":{"until":"*","permissions":"readonly","role":""}}],"next":null}`)
	for _, kind := range []string{"/ban", "/grant"} {
		x.do("DELETE", bob+kind, "").is(204, "")
		x.do("DELETE", bob+kind, "").is(404, `"*"`)
	}
	x.get(subjects).is(200, `{"items":[],"next":null}`)
}

func TestMisspeltRoleIsNamed(t *testing.T) {
	x := startRuled(t, rules.New(rules.Config{Logged: rules.Logged{Access: rules.Access{Roles: map[string]*rules.Role{"student": {}, "teacher": {}}}}}))
	var got struct{ Warning string }
	x.do("PATCH", "/v1/rooms/r/sessions/"+x.join("r", "ada").session.ID(), `{"role":"techer"}`).is(200, `"*"`).decode(&got)
	const want = `the rules have no role "techer" (they have student, teacher), did you mean teacher?`
	x.do("PUT", "/v1/rooms/r/subjects/ada/grant", `{"ttl":"1h","role":"techer"}`).
		is(400, fmt.Sprintf(`{"title":"*","status":400,"detail":%q}`, "the ban or grant is invalid: "+want))
	if got.Warning != want {
		t.Errorf("%+v", got)
	}
	x.get("/v1/rules").is(200, `{"mode":"enforce","roles":["student","teacher"],"counts":"*"}`)
}

func TestStreamNamesSubjectsThatShareAClientID(t *testing.T) {
	x := start(t)
	sessions := map[string]room.Session{}
	for _, subject := range []string{"ada", "bob"} {
		s, err := x.host.Connect(t.Context(), "r", room.ConnectOptions{Socket: new(client), Client: "tab", Grant: room.Grant{Subject: subject, Permission: room.ReadWrite}})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(s.Leave)
		sessions[subject] = s
	}
	e := x.follow(changes)
	for _, c := range []struct{ id, subject string }{{"1", "ada"}, {"2", "bob"}} {
		sessions[c.subject].Receive([]byte(`{"type":"patch","messageId":"1","documentPatches":[{"a":{"_exists":true}}]}`))
		e.next(c.id, `{"timestamp":"*","time":"*","clientId":"tab","subject":"`+c.subject+`","documentPatches":"*"}`)
	}
	x.do("PATCH", doc, `{"documentPatches":[{"a":{"x":4}}]}`, "Weft-On-Behalf-Of", "eve")
	e.next("3", `{"timestamp":3,"time":"*","clientId":"server","subject":null,"onBehalfOf":"eve","documentPatches":"*"}`)
}
