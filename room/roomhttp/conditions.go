package roomhttp

import (
	"errors"
	"net/http"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/danielgtaylor/huma/v2"

	"github.com/weftsync/weft/room"
)

var (
	ifMatchHeader           = header("If-Match", "ETags, one of which the document must have, or `*`. Otherwise the answer is 412.")
	ifUnmodifiedSinceHeader = header("If-Unmodified-Since", "A date: the answer is 412 if the document has changed since.")
	// conditionHeaders are the preconditions of a change to a room that exists.
	conditionHeaders = []*huma.Param{
		ifMatchHeader, ifUnmodifiedSinceHeader, header("If-None-Match", "ETags, or `*`: the answer is 412 if the document has one of them."),
	}
)

// conditions are a request's preconditions (RFC 9110, section 13). A date is zero if there is none, or
// if ETags take precedence over it.
type conditions struct {
	match, noneMatch               tags
	unmodifiedSince, modifiedSince time.Time
}

// tags is the value of If-Match or If-None-Match.
type tags struct {
	given, any   bool
	strong, weak []int64 // timestamps; a tag that is none can match no document
	altered      bool    // a proxy has changed a tag
	malformed    bool
}

func etag(timestamp int64) string { return `"` + strconv.FormatInt(timestamp, 10) + `"` }

var (
	// listedTag matches an element of a list of ETags, in which a quoted comma does not separate.
	listedTag = regexp.MustCompile(`(?:"[^"]*"|[^,\s])+`)
	entityTag = regexp.MustCompile(`^(W/)?"([^"]*)"$`)
	// suffixedTag matches a timestamp to which a proxy has added its encoding.
	suffixedTag = regexp.MustCompile(`^\d+-+(gzip|br|zstd|deflate)$`)
)

func readTags(lines []string) tags {
	t := tags{given: len(lines) > 0}
	for _, one := range listedTag.FindAllString(strings.Join(lines, ","), -1) {
		parts := entityTag.FindStringSubmatch(one)
		if parts == nil {
			t.any, t.malformed = t.any || one == "*", t.malformed || one != "*"
			continue
		}
		switch n, err := strconv.ParseInt(parts[2], 10, 64); {
		case err != nil || strconv.FormatInt(n, 10) != parts[2]:
			t.altered = t.altered || suffixedTag.MatchString(parts[2])
		case parts[1] == "":
			t.strong = append(t.strong, n)
		default:
			t.weak, t.altered = append(t.weak, n), true
		}
	}
	return t
}

// readConditions reads a request's preconditions, and refuses those that the operation cannot honour.
func readConditions(o *operation, h http.Header) (c conditions, err error) {
	c.match, c.noneMatch = readTags(h.Values("If-Match")), readTags(h.Values("If-None-Match"))
	if text := h.Get("If-Unmodified-Since"); text != "" && !c.match.given {
		if c.unmodifiedSince, err = http.ParseTime(text); err != nil {
			return c, problem(http.StatusBadRequest, "If-Unmodified-Since must be a date such as Fri, 01 May 2026 09:30:00 GMT")
		}
		c.unmodifiedSince = c.unmodifiedSince.Add(time.Second - 1) // a date names a whole second
	}
	if text := h.Get("If-Modified-Since"); text != "" && !c.noneMatch.given {
		if o.writes() {
			return c, problem(http.StatusBadRequest, "If-Modified-Since is only for GET; to make a change conditional, send If-Match")
		}
		c.modifiedSince, _ = http.ParseTime(text) // without a date, the full response is the right one
	}
	const only = "only a room's document has an ETag and a date, so this operation cannot honour "
	switch {
	case o.writes() && c.noneMatch.malformed:
		err = problem(http.StatusBadRequest, `If-None-Match must be * or ETags with their quotes, such as "7"`)
	case o.conditional:
	case c.match.given && !(c.match.any && o.needsTarget()):
		err = problem(http.StatusPreconditionFailed, only+"If-Match")
	case c.noneMatch.any, c.noneMatch.given && o.writes():
		err = problem(http.StatusBadRequest, only+"If-None-Match")
	case !c.unmodifiedSince.IsZero():
		err = problem(http.StatusBadRequest, only+"If-Unmodified-Since")
	}
	return c, err
}

// needsTarget reports whether the operation does nothing to what does not exist, which is all that
// If-Match: * asks for.
func (o *operation) needsTarget() bool {
	return o.method != http.MethodPut && o.method != http.MethodPost
}

// ofNewRoom returns an error unless the conditions hold for a room that does not exist.
func (c *conditions) ofNewRoom() error {
	switch {
	case c.match.given:
		return problem(http.StatusPreconditionFailed, "PUT only creates a room, and a new room has no ETag for If-Match; to replace a document, restore it")
	case !c.unmodifiedSince.IsZero():
		return problem(http.StatusBadRequest, "PUT only creates a room, and a new room has no date for If-Unmodified-Since")
	case c.noneMatch.given && !c.noneMatch.any:
		return problem(http.StatusBadRequest, "If-None-Match can only be * here")
	}
	return nil
}

// required returns an error unless If-Match and If-Unmodified-Since hold for a room.
func (c *conditions) required(now room.Info) error {
	switch m := c.match; {
	case m.any, slices.Contains(m.strong, now.Timestamp):
	case m.altered:
		return problem(http.StatusPreconditionFailed, "If-Match needs a strong ETag, and this one is weak (W/) or has a suffix, "+
			`probably from a proxy that compresses responses; send only the timestamp in quotes, such as "7", or turn compression off in the proxy`)
	case m.given && len(m.strong) == 0:
		return problem(http.StatusPreconditionFailed, `If-Match names no ETag of this server; send the document's timestamp in quotes, such as "7"`)
	case m.given:
		return room.ErrChanged
	case c.unmodifiedSince.IsZero():
	case now.LastChange == nil:
		return problem(http.StatusPreconditionFailed, "it is not known when the document was last changed; send If-Match instead of If-Unmodified-Since")
	case now.LastChange.After(c.unmodifiedSince):
		return problem(http.StatusPreconditionFailed, "the document has changed after the date in If-Unmodified-Since; GET it again")
	}
	return nil
}

// known reports whether If-None-Match or If-Modified-Since says that the caller has a room's document.
// A change within the second that the date names may have come after the caller's copy.
func (c *conditions) known(now room.Info) bool {
	return c.noneMatch.any || slices.Contains(c.noneMatch.strong, now.Timestamp) || slices.Contains(c.noneMatch.weak, now.Timestamp) ||
		now.LastChange != nil && !now.LastChange.After(c.modifiedSince)
}

// check returns an error unless the conditions of a change hold for a room.
func (c *conditions) check(now room.Info) error {
	err := c.required(now)
	if err == nil && c.known(now) {
		err = problem(http.StatusPreconditionFailed, "the room exists and its document matches If-None-Match; nothing has changed")
	}
	return err
}

// holdsFrom reports whether conditions that hold at timestamp hold at every later one.
func (c *conditions) holdsFrom(timestamp int64) bool {
	toCome := func(t int64) bool { return t >= timestamp }
	return (!c.match.given || c.match.any) && c.unmodifiedSince.IsZero() &&
		!c.noneMatch.any && !slices.ContainsFunc(c.noneMatch.strong, toCome) && !slices.ContainsFunc(c.noneMatch.weak, toCome)
}

// asOf returns what is known of a room at the moment of s, which was read after info.
func asOf(info room.Info, s *room.Snapshot) room.Info {
	if s.Timestamp() != info.Timestamp {
		info.Timestamp, info.LastChange = s.Timestamp(), new(time.Now())
	}
	return info
}

// impossibleTimestamp returns a timestamp that no document has. A room looks up a key before it checks a condition,
// so a request with this one changes nothing, and succeeds only if it is a repeat.
func impossibleTimestamp() *int64 {
	return new(int64(-1))
}

// conditionally makes a change if the request's conditions hold. They are evaluated here, and change is
// given the timestamp for which they held, or nil for any. The room checks that timestamp in the same
// step as it makes the change.
func (a *api) conditionally(x *exchange, change func(must *int64) error) error {
	c := &x.conditions
	if c.holdsFrom(0) {
		return change(nil)
	}
	if m := c.match; len(m.strong) == 1 && !m.any && !m.altered && !c.noneMatch.given { // the usual case needs no read of the room
		return change(&m.strong[0])
	}
	for range maxAttempts {
		now, err := a.config.Host.Info(x.r.Context(), x.room)
		if err != nil && !errors.Is(err, room.ErrNoRoom) {
			return err
		}
		if err == nil {
			err = c.check(now)
		}
		switch {
		case err != nil && x.header(idempotencyKey) == "":
			return err
		case err != nil: // the first attempt may be what has changed the room
			if repeat := change(impossibleTimestamp()); !errors.Is(repeat, room.ErrChanged) {
				return repeat
			}
			return err
		case c.holdsFrom(now.Timestamp):
			return change(nil)
		}
		if err := change(&now.Timestamp); !errors.Is(err, room.ErrChanged) {
			return err
		}
	}
	return problem(http.StatusServiceUnavailable, "other writers keep changing the document; try again")
}
