package roomhttp

import (
	"fmt"
	"slices"
	"testing"
)

func TestEveryWriteRouteRecordsItsKey(t *testing.T) {
	p := startPast(t)
	for i, r := range [][3]string{
		{"POST", "r/copy", `{"to":"r2"}`},
		{"PATCH", "r2/document", `{"clientId":"mallory","documentPatches":[{"c/N":{"_exists":true}}]}`},
		{"POST", "r2/restore", `{"document":{"timestamp":0,"state":{"d/N":{"_exists":true}}}}`},
		{"DELETE", "r2", ``},
		{"PUT", "r2", `{"timestamp":0,"state":{"e/N":{"_exists":true}}}`},
	} {
		if a := p.do(r[0], "/v1/rooms/"+r[1], r[2], "Who", fmt.Sprint("key", i), "Idempotency-Key", fmt.Sprint(i)); a.status >= 300 {
			t.Fatalf("%s: %d %s", r, a.status, a.body)
		}
	}
	var page struct {
		Items []struct{ Kind, Subject string }
	}
	p.get("/v1/rooms/r2/history").decode(&page)
	var got []string
	for _, it := range slices.Backward(page.Items) {
		got = append(got, it.Kind+" "+it.Subject)
	}
	if want := []string{"import key0", "edit key1", "restore key2", "delete key3", "import key4"}; !slices.Equal(got, want) {
		t.Errorf("the history is %q, want %q", got, want)
	}
}
