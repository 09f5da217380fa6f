package engine

import (
	"fmt"
	"reflect"
	"strings"
	"testing"

	"github.com/weftsync/weft/internal/engine/document"
	"github.com/weftsync/weft/internal/engine/meta"
	"github.com/weftsync/weft/internal/engine/request"
	"github.com/weftsync/weft/internal/wire"
)

// authorsRoom is a room that reports its changes.
type authorsRoom struct {
	t *testing.T
	s *State
}

func newAuthorsRoom(t *testing.T) *authorsRoom {
	r := &authorsRoom{t, NewState(nil, Limits{})}
	r.s.Notify(meta.NoticeMark{})
	return r
}

func (r *authorsRoom) edit(subject, client string, permission Permission) {
	m, err := wire.NewParser(wire.Limits{}).Parse([]byte(`{"type":"patch","documentPatches":[{"k/N":{"_exists":true}}]}`))
	if err != nil {
		r.t.Fatal(err)
	}
	r.s.Apply(Event{Kind: Join, Session: "s", Client: client, Grant: Grant{Permission: permission, Subject: subject}, Now: 1})
	r.s.Apply(Event{Kind: Received, Session: "s", Message: m, Now: 1})
	r.s.Apply(Event{Kind: Leave, Session: "s", Now: 1})
}

func (r *authorsRoom) report() meta.Authors {
	r.t.Helper()
	list := noticed(r.s, Event{Kind: Asked, Request: &request.Request{Kind: request.AskNotice}, Now: 1})
	if len(list) != 1 || list[0].Authors == nil {
		r.t.Fatalf("the room reported %+v", list)
	}
	return *list[0].Authors
}

func (r *authorsRoom) want(want meta.Authors) {
	r.t.Helper()
	if got := r.report(); !reflect.DeepEqual(got, want) {
		r.t.Errorf("the authors are %+v, want %+v", got, want)
	}
}

func TestChangeNoticeNamesItsAuthors(t *testing.T) {
	r := newAuthorsRoom(t)
	r.edit("ada", "tab-1", ReadWrite)
	r.edit("", "guest-1", ReadWrite)
	r.edit("", "guest-2", ReadWrite)
	r.s.Apply(Event{Kind: Asked, Request: &request.Request{Kind: request.AskWrite, Subject: "key", User: "bob", Text: []byte(`[{"k/N":{"x":1}}]`)}, Now: 1})
	r.edit("ada", "tab-2", ReadWrite)
	r.edit("viewer", "tab-3", ReadOnly)
	r.s.Apply(Event{Kind: Asked, Request: &request.Request{Kind: request.AskWrite, Subject: "refused", If: new(int64(1)), Text: []byte(`[{"k/N":{"x":2}}]`)}, Now: 1})
	r.want(meta.Authors{List: []meta.Author{{Subject: "ada", Client: "tab-2"}, {Subject: "key", User: "bob", Client: "server"}, {Client: "guest-2"}, {Client: "guest-1"}}})
	r.edit("cleo", "tab-4", ReadWrite)
	r.want(meta.Authors{List: []meta.Author{{Subject: "cleo", Client: "tab-4"}}})
}

func TestAuthorsOfANoticeAreBounded(t *testing.T) {
	const maxAuthors, maxAuthorBytes = 100, 32 << 10
	for length, want := range map[int]int{4: maxAuthors, 1023: maxAuthorBytes / 1024, 2 * maxAuthorBytes: 1} {
		r, name := newAuthorsRoom(t), ""
		for n := range maxAuthors + 1 {
			name = fmt.Sprintf("%04d", n) + strings.Repeat("x", length-4)
			r.edit(name, "c", ReadWrite)
		}
		if got := r.report(); len(got.List) != want || !got.More || got.List[0].Subject != name {
			t.Errorf("with names of %d bytes, %d are listed, and More is %t", length, len(got.List), got.More)
		}
	}
}

// A node of release 0.3 drops the authors from the mark in a checkpoint.
func TestNoticeSaysThatAuthorsAreUnknown(t *testing.T) {
	r := newAuthorsRoom(t)
	takeOver := func() {
		mark := r.s.Noticed()
		mark.Authors, mark.Credited = nil, 0
		r.s.Notify(mark)
	}
	r.edit("ada", "c", ReadWrite)
	takeOver()
	r.want(meta.Authors{More: true})
	r.edit("ada", "c", ReadWrite)
	takeOver()
	r.edit("bob", "c", ReadWrite)
	r.want(meta.Authors{List: []meta.Author{{Subject: "bob", Client: "c"}}, More: true})
}

// Release 0.3 reads a stored change without unpacking its user.
func TestStoredUserChangesNoCount(t *testing.T) {
	patches := []byte(`[{"a/N":{"_exists":true},"b/N":{"x":1},"c/N":{"_exists":false},"d/N":{"x":1}}]`)
	for _, user := range []string{"", "ada", "\x00\x01", "server for Zoë"} {
		for _, c := range []document.Change{
			{Kind: document.ChangeEdit, Client: "server for nobody", Patches: patches, Flips: []byte{0, 1}},
			{Kind: document.ChangeRestore, Client: "server", Patches: patches},
			{Kind: document.ChangeImport, Client: "server", Flips: []byte{0, 0, 0}},
			{Kind: document.ChangeErase, Client: "server"},
		} {
			c.Subject, c.User = "key", user
			counts := func(c *document.Change) string {
				touched, err := c.Touched()
				created, deleted := c.Replaced()
				return fmt.Sprint(touched, err, created, deleted)
			}
			stored := c
			stored.Client, stored.Flips = document.PackUser(&c)
			if got, want := counts(&stored), counts(&c); got != want {
				t.Errorf("%s for %q: an earlier release counts %s, want %s", c.Kind, user, got, want)
			}
			if document.UnpackUser(&stored); !reflect.DeepEqual(stored, c) {
				t.Errorf("%+v was read as %+v", c, stored)
			}
		}
	}
}
