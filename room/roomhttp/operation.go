package roomhttp

import (
	"cmp"
	"context"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/danielgtaylor/huma/v2"

	"github.com/weftsync/weft/internal/driver"
	"github.com/weftsync/weft/internal/engine/rules"
	"github.com/weftsync/weft/internal/memory/cost"
	"github.com/weftsync/weft/internal/transport/web"
	"github.com/weftsync/weft/internal/wire"
)

// operation is one API endpoint.
type operation struct {
	method  string
	path    string // a [http.ServeMux] pattern; {room} is a room id
	id      string // the OpenAPI operation id, for generated clients
	summary string // a one-sentence summary
	scope   string // required scope, for the room in the path or query if there is one; or anyScope
	// params are the query parameters and headers that it reads. Path parameters are implied.
	params       []*huma.Param
	requestBody  types // the request body, if any
	status       int   // the status on success
	responseBody types // the response body on success
	errors       []int // other statuses, besides those common to all operations
	// streams is set if the operation runs for as long as the caller likes. Otherwise [operationTimeout]
	// applies.
	streams bool
	// conditional is set if the operation honours [exchange.conditions], which are about the room's
	// document. Other operations refuse preconditions.
	conditional bool
	keys        keyStore // where its Idempotency-Keys are stored
	do          func(*exchange) error
}

// declare adds the headers and statuses that are handled outside the operation itself.
func (o *operation) declare() {
	o.params, o.errors = slices.Clone(o.params), slices.Clone(o.errors)
	if o.conditional {
		o.errors = append(o.errors, http.StatusPreconditionFailed)
	}
	if o.requestBody != nil {
		o.errors = append(o.errors, http.StatusRequestEntityTooLarge, http.StatusUnsupportedMediaType)
	}
	if o.changesRoom() {
		o.params = append(o.params, onBehalfOfHeader)
	}
	if !o.writes() || o.keys == notStored {
		return
	}
	o.params = append(o.params, idempotencyHeader)
	o.errors = append(o.errors, http.StatusUnprocessableEntity)
	if o.keys == storedByRoom {
		o.errors = append(o.errors, http.StatusTooManyRequests)
	} else {
		o.errors = append(o.errors, http.StatusConflict)
	}
}

// writes reports whether the operation may change something.
func (o *operation) writes() bool { return o.method != http.MethodGet }

// types maps each content type of a body to a value of its Go type.
type types map[string]any

// asJSON is for a body that is always JSON.
func asJSON(value any) types { return types{"application/json": value} }

// operationTimeout is how long an operation may wait for rooms.
const operationTimeout = driver.RequestTimeLimit

// exchange is one request and its response.
type exchange struct {
	op     *operation
	w      http.ResponseWriter
	r      *http.Request // its context ends when the response is no longer wanted
	caller Caller
	room   string // from the path or the room parameter; empty if there is none
	target string // the room that is created, once the request needs it in memory; it may have a deleted room's tombstones
	user   string // on whose behalf a room is changed; empty if the caller names nobody
	values url.Values
	timer  *time.Timer
	body   []byte // set if the body was read before the operation began

	untrack func() // lets the node stop without waiting for the response

	dryRun     bool // the operation has been asked to change nothing
	conditions conditions
	repairs    *rules.List // nil unless the request's document is repaired before it is written
}

func (a *api) serve(o *operation, w http.ResponseWriter, r *http.Request) {
	tracked := web.Begin(&a.env.Requests, w, r, o.requestBody != nil)
	defer tracked.End()
	noted := &statusWriter{ResponseWriter: tracked.W}
	x := &exchange{op: o, w: noted, r: tracked.R, untrack: tracked.Detach}
	if !o.streams {
		ctx, cancel := context.WithCancel(x.r.Context())
		defer cancel()
		x.r = x.r.WithContext(ctx)
		x.timer = time.AfterFunc(operationTimeout, cancel)
		defer x.timer.Stop()
	}
	if o.mayLackMemory() {
		ctx, end := a.beginClaim(x)
		defer end()
		x.r = x.r.WithContext(ctx)
		noted.beforeBody = func() { cost.StandBy(ctx) } // a slow reader must not keep others waiting
	}
	err := a.allow(x)
	if err == nil && !tracked.Admitted && o.writes() { // the rooms are about to close, which would leave its outcome unknown
		err = shuttingDown()
	}
	if err == nil {
		err = a.guard(x)
	}
	switch {
	case err != nil && tracked.Interrupted():
		a.fail(x, noted, shuttingDown())
	case err != nil && r.Context().Err() != nil:
		if noted.status == 0 { // a read that has timed out ends the context too, and net/http would answer it with 200
			problem(http.StatusRequestTimeout, "the request broke off; send it again").Answer(w)
			noted.status = callerGone
		}
	case err != nil:
		a.fail(x, noted, err)
	}
	a.metrics.requests.WithLabelValues(o.id, strconv.Itoa(noted.answered())).Inc()
	if o.writes() && x.caller != nil {
		log := a.config.Logger
		if x.user != "" {
			log = log.With("for", truncate(x.user))
		}
		log.Info(x.auditMessage(), "operation", x.name(), "room", truncate(x.room), "by", x.caller.ID(), "status", noted.answered(), "of", truncate(x.about()))
	}
}

func shuttingDown() error {
	return problem(http.StatusServiceUnavailable, "this node is shutting down; nothing has changed, so try again")
}

// guard carries out an operation. Every precondition and Idempotency-Key passes through here.
func (a *api) guard(x *exchange) (err error) {
	if x.conditions, err = readConditions(x.op, x.r.Header); err != nil {
		return err
	}
	if err := x.findUser(); err != nil {
		return err
	}
	if x.op.writes() {
		x.r = x.r.WithContext(driver.WithSubject(x.r.Context(), x.caller.ID()))
	}
	if x.user != "" { // otherwise the embedder's middleware may have named one
		x.r = x.r.WithContext(driver.WithUser(x.r.Context(), x.user))
	}
	if x.op.writes() && x.op.keys == storedByAPI && x.header(idempotencyKey) != "" {
		return a.runIdempotent(x)
	}
	return x.run()
}

// run calls the operation. If its answer has no body, run also sends the status.
func (x *exchange) run() error {
	err := x.op.do(x)
	if err == nil && x.op.status == http.StatusNoContent {
		x.w.WriteHeader(http.StatusNoContent)
	}
	return err
}

// auditMessage is the message of the audit line. A search of the log for writes must not find dry runs.
func (x *exchange) auditMessage() string {
	if x.dryRun {
		return "API dry run"
	}
	return "API write request"
}

// name is the operation's name in the audit line, where an erasure must stand out from a deletion.
func (x *exchange) name() string {
	if x.erases() {
		return "eraseRoom"
	}
	return x.op.id
}

// about returns the session, client, subject, node or revocation named in the path, if any.
func (x *exchange) about() string {
	return cmp.Or(x.r.PathValue("session"), x.r.PathValue("client"), x.r.PathValue("subject"), x.r.PathValue("node"), x.r.PathValue("id"))
}

// callerGone is the status used in logs and metrics when the caller did not wait for the response.
const callerGone = 499

// crossOrigin detects cross-origin browser requests. A page from another site cannot know a key,
// but the browser may be somewhere that no key is needed.
var crossOrigin = http.NewCrossOriginProtection()

// allow authenticates the caller and authorizes the request.
func (a *api) allow(x *exchange) error {
	if x.r.Header.Get("Authorization") == "" && crossOrigin.Check(x.r) != nil {
		return problem(http.StatusForbidden, "cross-site requests need an API key for this operation")
	}
	var err error
	if x.caller, err = a.config.Access.Authenticate(x.r); err != nil {
		x.caller = nil
		return unauthorized(err)
	}
	if x.values, err = url.ParseQuery(x.r.URL.RawQuery); err != nil {
		return problem(http.StatusBadRequest, "the query string cannot be parsed; write %% as %%25")
	}
	if err := x.findRoom(); err != nil {
		return err
	}
	if err := x.may(x.op.scope, x.room); err != nil {
		return err
	}
	for name := range x.values {
		if !x.reads("query", name) {
			return problem(http.StatusBadRequest, "unknown parameter %q; /v1/docs lists the valid ones", truncate(name))
		}
	}
	return nil
}

// findRoom finds out which room a request is about.
func (x *exchange) findRoom() error {
	switch {
	case strings.Contains(x.op.path, "{room}"):
		x.room = x.r.PathValue("room")
		return checkID("the room's id", x.room)
	case x.reads("query", "room"):
		x.room = x.text("room")
		return checkID("the parameter room", x.room)
	}
	return nil
}

// checkID returns an error unless id is a valid room or client id.
func checkID(what, id string) error {
	switch {
	case id == "":
		return problem(http.StatusBadRequest, "%s is empty", what)
	case wire.IsLongID(id):
		return problem(http.StatusBadRequest, "%s has more than %d bytes", what, wire.MaxID)
	case !utf8.ValidString(id):
		return problem(http.StatusBadRequest, "%s is not UTF-8", what)
	}
	return nil
}

// may returns an error unless the caller has scope for room.
func (x *exchange) may(scope, room string) error {
	switch {
	case scope == anyScope, x.caller.May(scope, room):
		return nil
	case scope == RoomsEdit && x.caller.May(RoomsWrite, room):
		return nil
	case scope == RoomsEdit:
		if !x.caller.May(RoomsWrite, "") && !x.caller.May(RoomsEdit, "") {
			return problem(http.StatusForbidden, "the API key needs the scope %s or %s", RoomsWrite, RoomsEdit)
		}
	case room == "" || !x.caller.May(scope, ""):
		return problem(http.StatusForbidden, "the API key needs the scope %s", scope)
	}
	return problem(http.StatusForbidden, "the API key is for other rooms")
}

func (x *exchange) reads(in, name string) bool {
	return slices.ContainsFunc(x.op.params, func(p *huma.Param) bool { return p.In == in && p.Name == name })
}

// query returns the values of a query parameter, which the operation must declare.
func (x *exchange) query(name string) []string {
	if !x.reads("query", name) {
		panic("the operation does not declare that it reads " + name)
	}
	return x.values[name]
}

// text is like query for a single value, which may be empty.
func (x *exchange) text(name string) string {
	if values := x.query(name); len(values) > 0 {
		return values[0]
	}
	return ""
}

// boolean returns a parameter that is true or false. An empty one is false.
func (x *exchange) boolean(name string) (bool, error) {
	text := x.text(name)
	if text != "" && text != "true" && text != "false" {
		return false, problem(http.StatusBadRequest, "%s must be true or false", name)
	}
	return text == "true", nil
}

// header is like text for a header. It returns the first value.
func (x *exchange) header(name string) string {
	if !x.reads("header", name) {
		panic("the operation does not declare that it reads " + name)
	}
	return x.r.Header.Get(name)
}

// statusWriter records the response status, and aborts the response if the caller reads too slowly.
type statusWriter struct {
	http.ResponseWriter
	status int
	pace   pace

	beforeBody func() // may be nil
}

func (n *statusWriter) WriteHeader(status int) {
	n.status = cmp.Or(n.status, status)
	n.ResponseWriter.WriteHeader(status)
}

func (n *statusWriter) Write(b []byte) (written int, err error) {
	n.status = cmp.Or(n.status, http.StatusOK)
	if n.beforeBody != nil {
		n.beforeBody()
	}
	for begun := false; err == nil && (len(b) > 0 || !begun); begun = true {
		_ = http.NewResponseController(n.ResponseWriter).SetWriteDeadline(n.pace.deadline()) // not every server supports deadlines
		began, k := time.Now(), 0
		k, err = n.ResponseWriter.Write(b[:min(len(b), piece)])
		n.pace.moved(k, time.Since(began))
		written, b = written+k, b[k:]
	}
	return written, err
}

// answered returns the response status, or net/http's default if none was set.
func (n *statusWriter) answered() int { return cmp.Or(n.status, http.StatusOK) }

// Unwrap is for [http.ResponseController].
func (n *statusWriter) Unwrap() http.ResponseWriter { return n.ResponseWriter }

// maxLogged is how many bytes of a room's id go into a log or an error.
const maxLogged = 200

func truncate(s string) string {
	if len(s) <= maxLogged {
		return s
	}
	n := maxLogged
	for n > 0 && !utf8.RuneStart(s[n]) {
		n--
	}
	return s[:n] + "…"
}
