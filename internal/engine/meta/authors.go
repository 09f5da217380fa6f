package meta

// Author is who made a change.
type Author struct {
	// Subject is that of a session, or the API key of a backend. It may be empty.
	Subject string `json:"subject,omitempty"`
	// User is the subject for which a backend has acted, if it named one.
	User   string `json:"user,omitempty"`
	Client string `json:"client,omitempty"`
}

// samePerson reports whether two authors are one person. The client counts only if there is nothing else to go by.
func (a Author) samePerson(b Author) bool {
	return a.Subject == b.Subject && a.User == b.User && (a.Subject != "" || a.User != "" || a.Client == b.Client)
}

func (a Author) size() int { return len(a.Subject) + len(a.User) + len(a.Client) }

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

// WithAuthor returns the authors after one more change. as may be nil.
func WithAuthor(as *Authors, a Author) *Authors {
	if as == nil {
		return &Authors{List: []Author{a}}
	}
	if len(as.List) > 0 && as.List[0] == a {
		return as
	}
	next, size := &Authors{List: append(make([]Author, 0, len(as.List)+1), a), More: as.More}, a.size()
	for _, earlier := range as.List {
		if earlier.samePerson(a) {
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

// WithUnknownAuthor returns the authors after a change whose author is not known. as may be nil.
func WithUnknownAuthor(as *Authors) *Authors {
	if as == nil {
		return &Authors{More: true}
	}
	return &Authors{List: as.List, More: true}
}

// NoticeMark records a room's progress in producing notices. The zero value means it has produced
// none.
type NoticeMark struct {
	Last    int64 `json:"last"`              // sequence of the last notice, or the base for the first
	Changed int64 `json:"changed"`           // document changes are reported up to this timestamp
	Created bool  `json:"created,omitempty"` // RoomCreated was reported, with no RoomDeleted since

	// Authors made the changes after Changed, up to the timestamp Credited. It is nil if none is known.
	Authors  *Authors `json:"authors,omitempty"`
	Credited int64    `json:"credited,omitempty"`

	// Visits is a [Clock] value that recent joins push into the future, to limit the rate of their notices.
	Visits int64 `json:"visits,omitempty"`
	// Unreported counts the joins suppressed since the last notice. Suppressed room creations and
	// deletions count too.
	Unreported int `json:"untold,omitempty"`
	// Unannounced means that the room has sessions, but RoomOccupied was suppressed.
	Unannounced bool `json:"unannounced,omitempty"`
}
