package history

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/weftsync/weft/internal/memory/cost"
)

// Version is a named state of a room. It is kept until it is deleted, or the room is erased.
type Version struct {
	ID, Name  string
	Timestamp int64
	Time      time.Time // of the change that led to it
	SavedAt   time.Time // zero if Weft has made the version by itself, or a release before 0.11 has written it
}

// Errors about versions.
var (
	ErrNoVersion    = errors.New("the room has no such version")
	ErrManyVersions = errors.New("the room has too many versions; delete some")
	ErrBadName      = errors.New("a version's name must be text of 1 to 200 characters, and not only spaces")
)

const maxName = 200

// SaveVersion gives a moment a name. Names need not be unique. It may return [ErrBadName], [ErrNoTimestamp] and
// [ErrManyVersions].
func (h *History) SaveVersion(ctx context.Context, room, name string, at Moment) (Version, error) {
	if strings.TrimSpace(name) == "" || !utf8.ValidString(name) || utf8.RuneCountInString(name) > maxName {
		return Version{}, ErrBadName
	}
	t, o, err := h.beginAt(ctx, room, at)
	if err != nil {
		return Version{}, err
	}
	defer t.end()
	if at.unit != 0 {
		s, err := t.documentForWrite(ctx, o, at, 1)
		if err != nil {
			return Version{}, err
		}
		if i := slices.IndexFunc(o.Versions, func(v Version) bool { return v.Timestamp == s.Timestamp() }); i >= 0 && !o.Whole {
			at = Moment{Version: o.Versions[i].ID} // nothing else may be left of that state
		}
	}
	v, err := h.record.Pin(cost.Reading(ctx, 0), room, name, at, t.reserve(ctx, 1))
	return v, wrapUnread(err)
}

// Versions lists a room's versions in the order in which they were saved.
func (h *History) Versions(ctx context.Context, room string) ([]Version, error) {
	o, err := h.outline(ctx, room, Moment{Version: "any"}) // versions are not written behind
	return o.Versions, err
}

// DeleteVersion deletes the version with an id.
func (h *History) DeleteVersion(ctx context.Context, room, id string) error {
	return wrapUnread(h.record.Unpin(ctx, room, id))
}
