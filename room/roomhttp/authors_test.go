package roomhttp

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/weftsync/weft/internal/wire/apiv1"
)

func TestEveryWriteRouteRecordsItsKeyAndUser(t *testing.T) {
	p := startPast(t)
	for i, r := range [][3]string{
		{"POST", "r/copy", `{"to":"r2"}`},
		{"PATCH", "r2/document", `{"clientId":"mallory","documentPatches":[{"c/N":{"_exists":true}}]}`},
		{"POST", "r2/restore", `{"document":{"timestamp":0,"state":{"d/N":{"_exists":true}}}}`},
		{"DELETE", "r2", ``},
		{"PUT", "r2", `{"timestamp":0,"state":{"e/N":{"_exists":true}}}`},
	} {
		if a := p.do(r[0], "/v1/rooms/"+r[1], r[2], "Who", fmt.Sprint("key", i), "Idempotency-Key", fmt.Sprint(i), onBehalfOf, fmt.Sprint("Zo%C3%AB+", i)); a.status >= 300 {
			t.Fatalf("%s: %d %s", r, a.status, a.body)
		}
	}
	var page struct {
		Items []struct{ Kind, Subject, OnBehalfOf string }
	}
	p.get("/v1/rooms/r2/history").decode(&page)
	var got []string
	for _, it := range slices.Backward(page.Items) {
		got = append(got, it.Kind+" "+it.Subject+" "+it.OnBehalfOf)
	}
	if want := []string{"import key0 Zoë+0", "edit key1 Zoë+1", "restore key2 Zoë+2", "delete key3 Zoë+3", "import key4 Zoë+4"}; !slices.Equal(got, want) {
		t.Errorf("the history is %q, want %q", got, want)
	}
}

func TestChangeIsFoundByKeyOrUser(t *testing.T) {
	p := startPast(t)
	p.do("PUT", "/v1/rooms/r2", "")
	for _, user := range []string{"ada", "bob", "cleo"} {
		p.do("PATCH", "/v1/rooms/r2/document", `{"documentPatches":[{"`+user+`/N":{"_exists":true}}]}`, "Who", "app", onBehalfOf, user)
	}
	for subject, want := range map[string]int{"app": 3, "bob": 1, "eve": 0} {
		var page apiv1.History
		if p.get("/v1/rooms/r2/history?subject=" + subject).decode(&page); len(page.Items) != want {
			t.Errorf("%s has %d items, want %d", subject, len(page.Items), want)
		}
	}
	for i, subject := range []string{"bob", "app"} {
		var done apiv1.Reverted
		if p.do("POST", "/v1/rooms/r2/revert", `{"from":0,"subject":"`+subject+`"}`, "Who", "support").decode(&done); done.Deleted != i+1 {
			t.Errorf("reverting %s: %+v", subject, done)
		}
	}
}

func TestBadUserIsRefused(t *testing.T) {
	p := startPast(t)
	patch := func(headers ...string) int {
		return p.do("PATCH", "/v1/rooms/r/document", `{"documentPatches":[{"c/N":{"_exists":true}}]}`, headers...).status
	}
	for _, user := range []string{"", "100%", "%FF", strings.Repeat("x", 513)} {
		if status := patch(onBehalfOf, user); status != http.StatusBadRequest {
			t.Errorf("%.20q: %d", user, status)
		}
	}
	for user, want := range []int{http.StatusOK, http.StatusUnprocessableEntity} {
		if status := patch(onBehalfOf, fmt.Sprint(user), "Idempotency-Key", "same"); status != want {
			t.Errorf("the same key for user %d: %d, want %d", user, status, want)
		}
	}
}

func TestRevertOfSeveralAuthors(t *testing.T) {
	p := startPast(t)
	p.do("PUT", "/v1/rooms/r2", "")
	for _, user := range []string{"ada", "7", "cleo"} {
		p.do("PATCH", "/v1/rooms/r2/document", `{"clientId":"tab-`+user+`","documentPatches":[{"a/N":{"_exists":true,"by":"`+user+`"}}]}`, onBehalfOf, user)
	}
	for members, want := range map[string]string{
		`"authors":[]`:                                  "is missing",
		`"authors":["ada"]`:                             "/authors/0 has the wrong type",
		`"authors":[{"subject":"ada"},{}]`:              "/authors/1 names nobody",
		`"authors":[{"subject":"ada"}],"subject":"bob"`: "cannot be combined",
	} {
		if a := p.do("POST", "/v1/rooms/r2/revert", `{"from":0,`+members+`}`); a.status != 400 || !strings.Contains(a.body, want) {
			t.Errorf("%s: %d %s", members, a.status, a.body)
		}
	}
	var done apiv1.Reverted
	p.do("POST", "/v1/rooms/r2/revert", `{"from":0,"authors":[{"subject":"ada"},{"subject":7},{"clientId":"tab-cleo"},{"subject":"eve"}]}`).decode(&done)
	if done.Deleted != 1 || done.Unmatched == nil || len(*done.Unmatched) != 1 || (*done.Unmatched)[0].Name != "eve" {
		t.Errorf("%+v", done)
	}
}
