package roomhttp

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strconv"

	"github.com/weftsync/weft/internal/driver"
	"github.com/weftsync/weft/internal/engine/rules"
	"github.com/weftsync/weft/internal/text/setting"
	"github.com/weftsync/weft/internal/transport/web"
	"github.com/weftsync/weft/internal/wire/apiv1"
	"github.com/weftsync/weft/room"
	"github.com/weftsync/weft/room/files"
	"github.com/weftsync/weft/room/history"
	"github.com/weftsync/weft/room/webhook"
)

// Problem is an error response that says what went wrong and what to do (RFC 9457).
type Problem struct {
	Title  string `json:"title" doc:"The status in words."`
	Status int    `json:"status"`
	Detail string `json:"detail" doc:"What is wrong with this request, and what to do."`

	maxRoomMemory int64 // for [apiv1.MaxRoomMemory]; 0 unless the request can never fit into memory
}

func (p *Problem) Error() string { return p.Detail }

// problem returns a new Problem. detail is a format string.
func problem(status int, detail string, args ...any) *Problem {
	return &Problem{Title: http.StatusText(status), Status: status, Detail: fmt.Sprintf(detail, args...)}
}

// Answer writes the problem, with the headers that belong to its status.
func (p *Problem) Answer(w http.ResponseWriter) { p.answerWith(w, p) }

func (p *Problem) answerWith(w http.ResponseWriter, body any) {
	switch p.Status {
	case http.StatusUnauthorized:
		w.Header().Set("WWW-Authenticate", "Bearer")
	case http.StatusServiceUnavailable:
		w.Header().Set("Retry-After", "1")
	}
	if p.maxRoomMemory > 0 {
		w.Header().Set(apiv1.MaxRoomMemory, strconv.FormatInt(p.maxRoomMemory, 10))
	}
	w.Header().Set("Content-Type", "application/problem+json")
	w.Header().Del("ETag")
	w.WriteHeader(p.Status)
	_ = json.NewEncoder(w).Encode(body) // the caller may be gone
}

// gone is the problem with a moment that is older than what is kept.
type gone struct {
	Problem
	Oldest apiv1.Point `json:"oldest" doc:"The first moment that is kept."`
}

// Answer writes the problem.
func (g *gone) Answer(w http.ResponseWriter) { g.answerWith(w, g) }

// refusal is a [Problem], or one with more members.
type refusal interface{ Answer(http.ResponseWriter) }

func unauthorized(err error) error {
	if p, ok := errors.AsType[*Problem](err); ok {
		return p
	}
	return problem(http.StatusUnauthorized, "%s", err.Error())
}

// problems maps host errors to responses.
var problems = []struct {
	err    error
	status int
	todo   string
}{
	{room.ErrNoRoom, http.StatusNotFound, "create it with PUT"},
	{room.ErrNoSession, http.StatusNotFound, "it may have left; GET the sessions"},
	{room.ErrExists, http.StatusConflict, "DELETE it first, or PATCH its document; if it is damaged, run `weft archive repair`"},
	{room.ErrDeleted, http.StatusNotFound, "PUT recreates it"},
	{room.ErrBanned, http.StatusForbidden, "DELETE the ban first"},
	{room.ErrChanged, http.StatusPreconditionFailed, "GET it again, and send what still applies with the new ETag"},
	{room.ErrKeyReused, http.StatusUnprocessableEntity, "give every change an Idempotency-Key of its own"},
	{room.ErrManyKeys, http.StatusTooManyRequests, "nothing has changed; send it again in a minute, or combine changes into one"},
	{room.ErrTooLarge, http.StatusRequestEntityTooLarge, "send less, or delete something first"},
	{room.ErrNoSpace, http.StatusInsufficientStorage, "delete rooms, or add storage"},
	{driver.ErrRedisShort, http.StatusServiceUnavailable, "nothing has changed; try again, or give Redis more memory"},
	{room.ErrFull, http.StatusServiceUnavailable, "try again later"},
	{room.ErrNoMemory, http.StatusServiceUnavailable, "nothing has changed; try again later"},
	{driver.ErrNoNode, http.StatusNotFound, "GET /v1/nodes lists the nodes"},
	{driver.ErrTraced, http.StatusServiceUnavailable, "try again when another trace has ended"},
	{driver.ErrNotObeyed, http.StatusServiceUnavailable, "GET /v1/nodes shows its state"},
	{webhook.ErrNoEndpoint, http.StatusNotFound, "GET /v1/webhooks lists them"},
	{room.ErrNotListed, http.StatusNotImplemented, "ask for rooms by their ids"},
	{files.ErrBadID, http.StatusBadRequest, "a UUID will do"},
	{files.ErrNoFile, http.StatusNotFound, "GET the room's files"},
	{files.ErrDiffers, http.StatusConflict, "a file never changes, so use another id"},
	{files.ErrDamaged, http.StatusInternalServerError, "DELETE it, and PUT it again from a backup"},
	{history.ErrNoVersion, http.StatusNotFound, "GET the room's versions"},
	{history.ErrNoTimestamp, http.StatusBadRequest, "nothing has changed; the room's history lists its timestamps"},
	{history.ErrManyVersions, http.StatusConflict, "nothing was saved"},
	{history.ErrBadName, http.StatusBadRequest, "send it as name"},
	{history.ErrBadCursor, http.StatusBadRequest, "set after to the value of next, or leave it out"},
	{history.ErrBackwards, http.StatusBadRequest, "give the earlier moment first"},
}

// settingProblems is [problems] for the errors whose remedy is a setting. The setting follows todo.
var settingProblems = []struct {
	err     error
	status  int
	todo    string
	setting setting.Term
}{
	{driver.ErrNoRules, http.StatusNotImplemented, "", setting.StartItWithRules},
	{files.ErrTooLarge, http.StatusRequestEntityTooLarge, "see ", setting.MaxFileBytes},
	{files.ErrRoomFull, http.StatusRequestEntityTooLarge, "run `weft files prune`, or see ", setting.MaxRoomFileBytes},
	{history.ErrNoHistory, http.StatusNotImplemented, "", setting.StartServerWithArchive},
}

// spell returns a setting as the program that serves the API names it.
func (a *api) spell(term setting.Term) string { return a.env.Spelling.Of(term) }

// problemOf returns the response for err, or nil if err should appear only in the log.
func (a *api) problemOf(err error) (p *Problem) {
	if errors.As(err, &p) {
		return p
	}
	if p = a.memoryProblem(err); p != nil {
		return p
	}
	if long, ok := errors.AsType[*http.MaxBytesError](err); ok {
		return problem(http.StatusRequestEntityTooLarge, "the body is limited to %d bytes; send it in parts", long.Limit)
	}
	if errors.Is(err, room.ErrBadPatch) {
		return problem(http.StatusBadRequest, "%s", err.Error())
	}
	for _, one := range problems {
		if errors.Is(err, one.err) {
			return problem(one.status, "%s; %s", err.Error(), one.todo)
		}
	}
	for _, one := range settingProblems {
		if errors.Is(err, one.err) {
			return problem(one.status, "%s; %s%s", err.Error(), one.todo, a.spell(one.setting))
		}
	}
	return nil
}

// serverProblem returns the response for a failure that is not the caller's fault. It says whether the
// request may have taken effect.
func (x *exchange) serverProblem(err error) *Problem {
	away := "the room cannot be reached now (see the node's log); "
	if x.room == "" {
		away = "the server's storage or another node cannot be reached now (see the node's log); "
	}
	switch unread, isUnread := errors.AsType[*history.UnreadError](err); {
	case errors.Is(err, driver.ErrDamagedInRedis):
		return problem(http.StatusInternalServerError, "%s (see the log of its owner): replace it with `weft restore` (`--at now` takes the archive's copy; or use `--version` or `--file`), or erase it", driver.ErrDamagedInRedis)
	case errors.Is(err, room.ErrDamaged):
		return problem(http.StatusInternalServerError, "%s (see the node's log): run `weft archive repair`, with --from if there is a backup, "+
			"or replace the room with `weft restore --file`", room.ErrDamaged)
	case isUnread:
		return problem(http.StatusServiceUnavailable, "%s; try again", unread.Error())
	case x.erases() && !errors.As(err, new(*room.NotAsked)):
		return problem(http.StatusServiceUnavailable, "the room may be deleted, but is not known to be erased (see the node's log); send this again")
	case errors.Is(err, room.ErrNotSaved):
		return problem(http.StatusInternalServerError, "the change was applied but could not be saved, so a crash would lose it (see the node's log); "+
			"the node keeps trying. To learn when it is saved, send this again; a document change needs the same Idempotency-Key")
	case driver.IsStorageFull(err):
		return problem(http.StatusInsufficientStorage, "%s (see the node's log); add space to it, and send this again", driver.ErrStorageFull)
	case x.r.Method == http.MethodGet || x.r.Method == http.MethodHead:
		return problem(http.StatusServiceUnavailable, "%stry again", away)
	case x.op.id == "putFile" || x.op.id == "pruneFiles":
		return problem(http.StatusServiceUnavailable, "%sit is safe to send this again", away)
	case x.op.keys == storedByRoom && x.header(idempotencyKey) != "":
		return problem(http.StatusServiceUnavailable, "%ssend this again with the same Idempotency-Key, and it is applied only once", away)
	case errors.As(err, new(*room.NotAsked)):
		return problem(http.StatusServiceUnavailable, "%snothing has changed, so try again", away)
	case x.room == "":
		return problem(http.StatusGatewayTimeout, "it is not known whether this was done (see the node's log); it is safe to send it again")
	}
	return problem(http.StatusGatewayTimeout, "it is not known whether this was done, since the room has not answered; GET the resource before "+
		"you send it again. A document change with an Idempotency-Key can be sent again at once")
}

// fail sends an error response, unless the response has already started.
func (a *api) fail(x *exchange, noted *statusWriter, err error) {
	var p refusal
	if tooOld, ok := errors.AsType[*history.GoneError](err); ok {
		p = &gone{*problem(http.StatusGone, "%s", tooOld.Error()), apiv1.Point(tooOld.Oldest)}
	} else if broken, ok := errors.AsType[*rules.Error](err); ok {
		p = breaksRules(broken)
	} else if known := a.problemOf(err); known != nil {
		p = known
	} else {
		p = x.serverProblem(err)
		a.config.Logger.Warn("a request to the API has failed", "operation", x.op.id, "room", truncate(x.room), "error", err)
	}
	if noted.status == 0 {
		web.Refuse(noted, x.r, p.Answer)
	}
}
