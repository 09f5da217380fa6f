package roomhttp

import (
	"net/http"
	"net/url"
	"strings"
)

const onBehalfOf = "Weft-On-Behalf-Of"

var onBehalfOfHeader = header(onBehalfOf, "The subject of the user for whom you make this call, percent-encoded as in a URL. "+
	"The history and document.changed name that user beside your API key. It grants and checks nothing.")

// changesRoom reports whether the operation may change a room.
func (o *operation) changesRoom() bool { return o.writes() && strings.Contains(o.path, "{room}") }

// findUser finds out on whose behalf a room is changed.
func (x *exchange) findUser() error {
	values := x.r.Header.Values(onBehalfOf)
	switch {
	case len(values) == 0 || !x.op.changesRoom():
		return nil
	case len(values) > 1:
		return problem(http.StatusBadRequest, "the header %s is given more than once; a call is made for one user", onBehalfOf)
	}
	user, err := url.PathUnescape(values[0])
	if err != nil {
		return problem(http.StatusBadRequest, "the header %s is not percent-encoded; write %% as %%25", onBehalfOf)
	}
	if err := checkID("the header "+onBehalfOf, user); err != nil {
		return err
	}
	x.user = user
	return nil
}
