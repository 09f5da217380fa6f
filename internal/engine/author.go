package engine

import (
	"bytes"
	"cmp"
	"encoding/json"
	"strings"

	"github.com/weftsync/weft/internal/jsonid"
)

// Author is who made a change.
type Author struct {
	// Subject is that of a session, or the API key of a backend. It may be empty.
	Subject string `json:"subject,omitempty"`
	// User is the subject for which a backend has acted, if it named one.
	User   string `json:"user,omitempty"`
	Client string `json:"client,omitempty"`
}

// author returns who is behind an event. x is the event's session, if it has one.
func (e *Event) author(x *session) Author {
	switch {
	case e.Kind == Asked:
		return Author{Subject: e.Request.Subject, User: e.Request.User, Client: cmp.Or(e.Request.Client, "server")}
	case e.Kind == Received && x != nil:
		return Author{Subject: x.subject, Client: x.client.id}
	}
	return Author{}
}

// is reports whether two authors are one person. The client counts only if there is nothing else to go by.
func (a Author) is(b Author) bool {
	return a.Subject == b.Subject && a.User == b.User && (a.Subject != "" || a.User != "" || a.Client == b.Client)
}

func (a Author) size() int { return len(a.Subject) + len(a.User) + len(a.Client) }

// By reports whether a change was made by a subject, or by a backend on its behalf.
func (c *Change) By(subject string) bool {
	return c.Subject == subject || c.User != "" && c.User == subject
}

// AuthorOf returns whose edits those under an authorizer's grant are: its subject, or else the user that
// its metadata names.
func AuthorOf(g Grant) string {
	if g.Subject == "" && g.Metadata != nil {
		g.Subject, _ = SubjectIn(g.Metadata)
	}
	return g.Subject
}

// SubjectIn returns the user that a session's metadata names, if it names one.
func SubjectIn(metadata []byte) (subject string, ok bool) {
	var has struct{ Subject, Sub json.RawMessage }
	_ = json.Unmarshal(metadata, &has) // metadata may have any shape
	if subject, ok = jsonid.Text(has.Subject); ok {
		return subject, true
	}
	return jsonid.Text(has.Sub)
}

// Authors names who made a run of changes. It is immutable, because snapshots share it.
type Authors struct {
	// List has each author once, with the client used last. The author of the last change is first.
	List []Author `json:"list,omitempty"`
	// More means that the run may have had other authors: the list was full, or they are not known.
	More bool `json:"more,omitempty"`
}

// A list of authors drops its oldest entries beyond these limits, but never its first.
const (
	maxAuthors     = 100
	maxAuthorBytes = 32 << 10
)

// with returns the authors after one more change. as may be nil.
func (as *Authors) with(a Author) *Authors {
	if as == nil {
		return &Authors{List: []Author{a}}
	}
	if len(as.List) > 0 && as.List[0] == a {
		return as
	}
	next, size := &Authors{List: append(make([]Author, 0, len(as.List)+1), a), More: as.More}, a.size()
	for _, earlier := range as.List {
		if earlier.is(a) {
			continue
		}
		if size += earlier.size(); size > maxAuthorBytes || len(next.List) == maxAuthors {
			next.More = true
			break
		}
		next.List = append(next.List, earlier)
	}
	return next
}

// andMore returns the authors after a change whose author is not known. as may be nil.
func (as *Authors) andMore() *Authors {
	if as == nil {
		return &Authors{More: true}
	}
	return &Authors{List: as.List, More: true}
}

// Stored changes have no field for the user, and nodes of release 0.3 must be able to read and copy them.
// So the user follows the flips, behind a number of entries that no change has. In an import or an erasure
// the length of the flips is a count, and the user follows the client instead, which is always "server".
const (
	userInFlips  = "\xff\xff\xff\xff\xff\xff\xff\xff\xff\x01"
	userInClient = "server for "
)

func (c *Change) countsFlips() bool {
	return len(c.Patches) == 0 && (c.Kind == ChangeImport || c.Kind == ChangeErase)
}

// PackUser returns the client and the flips under which a change is stored. They include its user.
func PackUser(c *Change) (client string, flips []byte) {
	switch {
	case c.User == "":
		return c.Client, c.Flips
	case c.countsFlips():
		return userInClient + c.User, c.Flips
	}
	return c.Client, append(append(bytes.Clone(c.Flips), userInFlips...), c.User...)
}

// UnpackUser reverses [PackUser] in a change that has just been read.
func UnpackUser(c *Change) {
	c.User = ""
	if c.countsFlips() {
		if user, ok := strings.CutPrefix(c.Client, userInClient); ok {
			c.Client, c.User = "server", user
		}
	} else if flips, user, ok := bytes.Cut(c.Flips, []byte(userInFlips)); ok {
		c.Flips, c.User = append([]byte(nil), flips...), string(user)
	}
}
