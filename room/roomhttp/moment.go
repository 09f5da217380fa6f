package roomhttp

import (
	"net/http"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/danielgtaylor/huma/v2"

	"github.com/weftsync/weft/internal/wire/apiv1"
	"github.com/weftsync/weft/room/history"
)

const momentDoc = "A timestamp of the room, or an RFC 3339 time."

// momentQuery describes a query parameter that is a moment.
func momentQuery(name, doc string) *huma.Param {
	return &huma.Param{Name: name, In: "query", Description: doc, Schema: apiv1.Moment("").Schema(nil)}
}

// lostPlus matches a time whose offset began with a plus, which means a space in a query.
var lostPlus = regexp.MustCompile(`T[\d:.]+ \d\d:\d\d$`)

// parseMoment returns the zero moment if m is empty. name is the place of m in the request.
func parseMoment(m apiv1.Moment, name string) (history.Moment, error) {
	if m == "" {
		return history.Moment{}, nil
	}
	text := strings.ToUpper(string(m)) // RFC 3339 allows t and z
	if n, err := strconv.ParseInt(text, 10, 64); err == nil && n >= 0 {
		return history.Timestamp(n), nil
	}
	if t, err := time.Parse(time.RFC3339Nano, text); err == nil {
		return history.Time(t), nil
	}
	if lostPlus.MatchString(text) {
		return history.Moment{}, problem(http.StatusBadRequest, "%s has a space before its offset; in a URL, write + as %%2B", name)
	}
	return history.Moment{}, problem(http.StatusBadRequest,
		"%s must be a timestamp, which is a whole number taken from a document or a change, or a time with its zone, such as 2026-05-01T09:30:00Z", name)
}

// atOrVersion returns the moment that one of the two names, or the zero moment if neither is given.
func atOrVersion(at apiv1.Moment, version *string) (history.Moment, error) {
	switch {
	case version == nil:
		return parseMoment(at, "at")
	case at != "":
		return history.Moment{}, problem(http.StatusBadRequest, "give at or version, not both")
	case *version == "":
		return history.Moment{}, problem(http.StatusBadRequest, "version is empty; give the id or the name of one")
	}
	return history.Moment{Version: *version}, nil
}

// spanOf parses the members or parameters from and to.
func spanOf(from, to apiv1.Moment) (s history.Span, err error) {
	if s.From, err = parseMoment(from, "from"); err == nil {
		s.To, err = parseMoment(to, "to")
	}
	return s, err
}

var atParams = []*huma.Param{
	momentQuery("at", "An earlier moment. "+momentDoc+" The header Weft-Time says when the state in the answer came about."),
	query("version", "string", "Instead of `at`: the id or the name of a version."),
}

// at returns the moment that [atParams] name, or the zero moment.
func (x *exchange) at() (history.Moment, error) {
	if err := x.single("at", "version"); err != nil {
		return history.Moment{}, err
	}
	if x.values.Has("at") && x.text("at") == "" { // probably an unset variable, which must not pass for the present
		return history.Moment{}, problem(http.StatusBadRequest, "at is empty; for the present, leave it out")
	}
	var version *string
	if x.values.Has("version") {
		version = new(x.text("version"))
	}
	return atOrVersion(apiv1.Moment(x.text("at")), version)
}

// single returns an error if one of the query parameters is repeated.
func (x *exchange) single(names ...string) error {
	for _, name := range names {
		if len(x.query(name)) > 1 {
			return problem(http.StatusBadRequest, "the parameter %s is given more than once", name)
		}
	}
	return nil
}

// locate returns the state that a write would take for a moment, or nil for the zero moment.
func (a *api) locate(x *exchange, at history.Moment) (*apiv1.Point, error) {
	if at.IsZero() {
		return nil, nil
	}
	h, err := a.config.Host.History()
	if err != nil {
		return nil, err
	}
	p, err := h.Locate(x.r.Context(), x.room, at)
	if err != nil {
		return nil, err
	}
	return new(apiv1.Point(p)), nil
}
