package rulesfile

import (
	"context"
	"encoding/json"
	"os"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/weftsync/weft/internal/testutil/poll"
	"github.com/weftsync/weft/room"
	"github.com/weftsync/weft/room/protocol"
	"github.com/weftsync/weft/store"
)

// recipeFixture is a server whose rules are those under a heading of docs/roles.md.
type recipeFixture struct {
	*testing.T
	rooms *room.Manager
}

func startRecipe(t *testing.T, heading string) recipeFixture {
	manual, err := os.ReadFile("../../docs/roles.md")
	found := regexp.MustCompile("(?s)### " + heading + "\n.*?```yaml\n(.*?)```").FindSubmatch(manual)
	if found == nil {
		t.Fatalf("there is no such recipe: %v", err)
	}
	return startWithRules(t, found[1])
}

func startWithRules(t *testing.T, text []byte) recipeFixture {
	loaded, err := Parse(text, "")
	if err != nil {
		t.Fatal(err)
	}
	c := recipeFixture{t, room.NewManager(room.Config{Storage: new(store.Memory), Rules: loaded})}
	t.Cleanup(func() {
		if err := c.rooms.CloseAll(context.Background(), protocol.CloseRestart); err != nil {
			t.Error(err)
		}
	})
	return c
}

type guest struct {
	recipeFixture
	room.Session
	room  string
	mu    sync.Mutex
	heard strings.Builder
}

func (g *guest) Close(protocol.Close) {}

func (g *guest) Send(f protocol.Frame) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.heard.Write(f.Text())
}

func (c recipeFixture) join(id, name, role string) *guest {
	g := &guest{recipeFixture: c, room: id}
	grant := room.Grant{Permission: room.ReadWrite, Subject: name, Role: role, Claims: json.RawMessage(`{"name":"` + strings.ToUpper(name) + `"}`)}
	var err error
	g.Session, err = c.rooms.Connect(c.Context(), id, room.ConnectOptions{Socket: g, Client: name, Grant: grant, OnTokenRefresh: func(r room.TokenRefresh) (room.Grant, error) {
		return room.Grant{Permission: room.ReadWrite, Subject: name, Claims: json.RawMessage(r.Token)}, nil
	}})
	if err != nil {
		c.Fatal(err)
	}
	return g
}

// writes sends a patch, and checks whether the room takes it.
func (g *guest) writes(taken bool, patch string) {
	g.Helper()
	timestamp := func() int64 {
		s, err := g.rooms.Document(g.Context(), g.room)
		if err != nil {
			g.Fatal(err)
		}
		return s.Timestamp()
	}
	before := timestamp()
	if g.Receive([]byte(`{"type":"patch","messageId":"1","documentPatches":[` + patch + `]}`)); (timestamp() != before) != taken {
		g.Errorf("%s: taken is not %v", patch, taken)
	}
}

func (g *guest) shows(presence string) {
	g.Receive([]byte(`{"type":"patch","ephemeralPatches":[` + presence + `]}`))
}

func (g *guest) has(text string) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	return strings.Contains(g.heard.String(), text)
}

func (g *guest) receives(text string) {
	g.Helper()
	poll.Until(g.T, text, func() bool { return g.has(text) })
}

func TestClassroomRecipe(t *testing.T) {
	c := startRecipe(t, "A classroom")
	ada, bob := c.join("r", "ada", "teacher"), c.join("r", "bob", "")
	bob.writes(true, `{"s/block":{"_exists":true}}`)
	ada.writes(true, `{"t/block":{"_exists":true,"rotateZ":1},"a/block":{"_exists":true},"a/connector":{"_exists":true,"endBlock":"s"}}`)
	bob.writes(false, `{"t/block":{"rotateZ":2}}`)
	bob.receives(`[{"t/block":{"rotateZ":1}}]`)
	bob.writes(false, `{"t/block":{"_exists":false}}`)
	bob.writes(true, `{"a/block":{"rotateZ":2}}`)
	ada.writes(true, `{"s/block":{"_exists":false}}`)

	bob.shows(`{"u/user":{"_exists":true,"name":"ADA","color":"red"}}`)
	ada.receives(`{"_exists":true,"color":"red","userId":"bob","name":"BOB"}`)
	bob.shows(`{"u/user":{"userId":"ada"}}`)
	ada.receives(`{"u/user":{"userId":"bob"}}`)
	bob.Receive([]byte(`{"type":"auth-refresh","token":"{\"name\":\"Robert\"}"}`))
	poll.Until(t, "the name of the new token", func() bool {
		bob.shows(`{"u/user":{"position":[1,1]}}`)
		return ada.has(`"name":"Robert"`)
	})
}

func TestStudentOnlyMovesTheTeachersArrow(t *testing.T) {
	c := startRecipe(t, "A classroom")
	ada, bob := c.join("r", "ada", "teacher"), c.join("r", "bob", "")
	bob.writes(true, `{"s/block":{"_exists":true},"l/layer":{"_exists":true,"hidden":true}}`)
	ada.writes(true, `{"a/block":{"_exists":true,"tag":"arc-arrow"},"a/connector":{"_exists":true,"endBlock":"s"},"a/color":{"_exists":true,"red":1},`+
		`"a/arcArrow":{"_exists":true},"a/elbowArrow":{"_exists":true},"a/own":{"_exists":true,"label":"x"}}`)
	refused := func() {
		for _, entry := range []string{
			`block":{"layerId":"l"`, `block":{"tag":"text"`, `block":{"rank":"a0"`, `block":{"parentId":"s","position":[1,1]`, `block":{"_exists":true`,
			`text":{"_exists":true`, `color":{"red":2`, `color":{"alpha":0`, `connector":{"endBlockUv":[1,1]`, `own":{"label":1`,
			`elbowArrow":{"thickness":0`, `elbowArrow":{"endArrowHead":"none"`, `arcArrow":{"value":[0,0,1,1,2,2,40]`,
		} {
			bob.writes(false, `{"a/`+entry+`}}`)
		}
	}
	refused()
	for _, entry := range []string{ // with the defaults that a page's first edit sends
		`block":{"position":[1,2],"size":[3,4],"rotateZ":0,"flip":[false,false],"resizeMode":"default","parentId":null,"layerId":null,"_version":null`,
		`elbowArrow":{"points":[0,0,1,1],"pointCount":2,"thickness":4,"endArrowHead":"v","trimEnd":null`,
		`elbowArrow":{"points":{"__buf":1,"len":4,"runs":[[1,[0.5]]]},"trimEnd":0.5`, `elbowArrow":{"points":{"0":1,"1":1e-7}`,
		`arcArrow":{"value":[0,0,1,1,2,2,4],"trimStart":0.1`, `arcArrow":{"value":[0,0,3,3,2,2,4]`, `own":{"bend":3`,
	} {
		bob.writes(true, `{"a/`+entry+`}}`)
		ada.receives(`{"a/` + entry + `}}`)
	}
	refused()
}

func TestReviewRecipe(t *testing.T) {
	c := startRecipe(t, "A review with comments only")
	ada, bob, cy := c.join("r", "ada", "designer"), c.join("r", "bob", ""), c.join("r", "cy", "customer")
	ada.writes(true, `{"t/block":{"_exists":true}}`)
	bob.writes(true, `{"c/comment":{"_exists":true,"text":"Larger?"}}`)
	bob.writes(false, `{"n/block":{"_exists":true},"t/comment":{"_exists":true},"c/block":{"_exists":true}}`)
	cy.writes(false, `{"c/comment":{"text":"Perfect"}}`)
	bob.writes(true, `{"c/comment":{"_exists":false}}`)
}

func TestTemplateRecipe(t *testing.T) {
	c := startRecipe(t, "A template with a locked background")
	c.join("template", "ada", "designer").writes(true, `{"l/layer":{"_exists":true,"locked":true},"bg/block":{"_exists":true,"layerId":"l"},"n/block":{"_exists":true}}`)
	template, err := c.rooms.Document(t.Context(), "template")
	if err == nil {
		_, err = c.rooms.Create(t.Context(), "r", template)
	}
	if err != nil {
		t.Fatal(err)
	}
	bob := c.join("r", "bob", "")
	bob.writes(false, `{"bg/block":{"rotateZ":1},"l/layer":{"locked":false},"n/block":{"layerId":"l"}}`)
	bob.writes(false, `{"bg/block":{"_exists":false},"l/layer":{"_exists":false}}`)
	bob.writes(true, `{"n/block":{"rotateZ":1}}`)
	c.join("r", "ada", "designer").writes(true, `{"bg/block":{"rotateZ":1}}`)
}

func TestRightsByComponentRecipe(t *testing.T) {
	c := startRecipe(t, "Rights by component")
	ada, bob := c.join("r", "ada", ""), c.join("r", "bob", "")
	ada.writes(true, `{"n/note":{"_exists":true},"c/comment":{"_exists":true,"author":"bob"}}`)
	ada.receives(`{"c/comment":{"author":"ada"}}`)
	bob.writes(true, `{"n/note":{"x":1}}`)
	bob.writes(false, `{"c/comment":{"text":"I agree"},"n/comment":{"_exists":true}}`)
	bob.writes(false, `{"c/comment":{"_exists":false}}`)
	ada.writes(false, `{"c/comment":{"author":"bob"}}`)
	bob.writes(true, `{"n/note":{"_exists":false}}`)
}

func TestIdentityFollowsAGrant(t *testing.T) {
	c := startWithRules(t, []byte("identity: {person.role: role}\ndefaultRole: member\nroles: {lead: {change: all}, member: {change: own}}"))
	ada, bob := c.join("r", "ada", ""), c.join("r", "bob", "lead")
	ada.shows(`{"a/person":{"_exists":true,"role":"lead"}}`)
	bob.receives(`{"a/person":{"_exists":true,"role":"member"}}`)
	grant := func(d time.Duration) {
		if err := c.rooms.Moderate(t.Context(), "r", room.Measure{Subject: "ada", Role: new("lead")}, d); err != nil {
			t.Fatal(err)
		}
	}
	grant(time.Hour)
	bob.receives(`{"a/person":{"role":"lead"}}`)
	ada.shows(`{"b/person":{"_exists":true}}`)
	bob.receives(`{"b/person":{"_exists":true,"role":"lead"}}`)
	grant(0)
	bob.receives(`{"a/person":{"role":"member"},"b/person":{"role":"member"}}`)
}
