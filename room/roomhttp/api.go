// Package roomhttp serves a [room.Host] over HTTP. It is version 1 of Weft's API, for backends,
// jobs and people with curl. [New] returns the handler, which can be mounted anywhere and serves
// the paths under /v1. The handler documents itself, as OpenAPI 3.1 at /v1/openapi.json and as a
// web page at /v1/docs.
//
// Each [operation] is a list entry in the file named after its topic, such as rooms.go. The route
// and its documentation come from the same entry, so they cannot drift apart.
package roomhttp

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/url"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/danielgtaylor/huma/v2"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/weftsync/weft/internal/driver"
	"github.com/weftsync/weft/room"
	"github.com/weftsync/weft/room/files"
	"github.com/weftsync/weft/room/webhook"
)

// Config says what a handler serves, and to whom.
type Config struct {
	// Host holds the rooms. It is required.
	Host room.Host
	// Access decides who may do what. If nil, anyone who can reach the handler may do everything.
	Access Access
	// Node is the name of this node. It is shown as a room's owner when the host reports none, as a
	// standalone node does.
	Node string
	// Version is this node's software version, shown when it runs standalone.
	Version string
	// Settings are shown to operators, by name. They must not contain secrets.
	Settings map[string]Setting
	// Revocations is the revocation list that the API manages. If nil, nothing can be revoked.
	Revocations Revocations
	// Webhooks administers the webhooks. Nil means there are none.
	Webhooks *webhook.Desk
	// Files has the files of the host's rooms. If nil, their routes answer 501.
	Files *files.Service
	// Health lists the present problems. If nil, there is no route for them.
	Health func(context.Context) []Finding
	// Limits are the limits of the host's rooms.
	Limits room.Limits
	// DeletedRoomTTL is how long a deleted room refuses clients, unless it is recreated. Default 24
	// hours.
	DeletedRoomTTL time.Duration
	// Logger logs every request that may have changed something, and server-side failures. If nil,
	// nothing is logged.
	Logger *slog.Logger
	// Registerer gets the metrics, weft_api_… and weft_rule_violations_total; nil means none.
	Registerer prometheus.Registerer
}

// Access decides who may use the API.
type Access interface {
	// Authenticate identifies the sender of a request. A [*Problem] error is sent as is. Any other
	// error becomes a 401 with the error's text.
	Authenticate(r *http.Request) (Caller, error)
}

// Caller is a user of the API.
type Caller interface {
	// ID names the caller in the log, for example by its API key's name. Idempotency-Keys are
	// tracked per ID.
	ID() string
	// May reports whether the caller has scope for room or, if room is empty, for anything at all.
	May(scope, room string) bool
}

// Narrow is a [Caller] that knows the id prefixes of all rooms it may access. Listing then skips
// the other rooms.
type Narrow interface {
	RoomPrefixes() []string
}

// The scopes that a [Caller] may need.
const (
	RoomsRead  = "rooms:read"
	RoomsWrite = "rooms:write"
	RoomsEdit  = "rooms:edit" // the part of RoomsWrite that changes documents and presence, and reverts the caller's own changes
	Sessions   = "sessions"
	Nodes      = "nodes"
	Webhooks   = "webhooks"
	Admin      = "admin"
)

// Scopes lists all scopes.
var Scopes = []string{RoomsRead, RoomsWrite, Sessions, Nodes, Webhooks, Admin, RoomsEdit}

// allowAll may do everything.
type allowAll struct{}

func (allowAll) Authenticate(*http.Request) (Caller, error) { return allowAll{}, nil }
func (allowAll) ID() string                                 { return "" }
func (allowAll) May(string, string) bool                    { return true }

// api is the handler.
type api struct {
	config   Config
	driven   driver.Host
	env      *driver.Env
	files    *files.Service // nil if the host cannot keep files
	mux      *http.ServeMux
	spec     *huma.OpenAPI
	bodies   *bodies
	agents   agents
	receipts receipts
	began    time.Time

	metrics *metrics
}

// New returns a handler for the paths under /v1. To mount it elsewhere, strip the prefix. Change
// streams stay open until their rooms close, so close the rooms before [http.Server.Shutdown] waits
// for the last request.
func New(c Config) (http.Handler, error) {
	if c.Host == nil {
		return nil, errors.New("roomhttp: Config.Host is not set")
	}
	if c.Access == nil {
		c.Access = allowAll{}
	}
	c.DeletedRoomTTL = cmp.Or(c.DeletedRoomTTL, 24*time.Hour)
	c.Limits = c.Limits.WithDefaults()
	c.Logger = cmp.Or(c.Logger, slog.New(slog.DiscardHandler))
	a := &api{config: c, mux: http.NewServeMux(), spec: newSpec(), began: time.Now().UTC()}
	a.driven = c.Host.Driver()
	a.env, a.bodies = a.driven.Env, newBodies(c.Limits, a.driven.Env.Memory)
	a.receipts = new(memoryReceipts)
	if a.driven.Cluster != nil {
		a.receipts = a.driven.Cluster
	}
	a.files = c.Files
	if a.files == nil { // a backup must still learn of the files that were stored earlier
		a.files, _ = files.New(files.Config{Host: c.Host})
	}
	var err error
	if a.metrics, err = newMetrics(c.Registerer, a.driven.Rules); err != nil {
		return nil, fmt.Errorf("roomhttp: %w", err)
	}
	methods := map[string][]string{}
	var served []*operation
	for _, o := range a.operations() {
		o.declare()
		served = append(served, &o)
		a.mux.HandleFunc(o.method+" "+o.path, func(w http.ResponseWriter, r *http.Request) {
			for _, name := range inPath.FindAllStringSubmatch(o.path, -1) {
				value, _ := url.PathUnescape(r.PathValue(name[1])) // came from a valid URL
				r.SetPathValue(name[1], value)
			}
			r.URL.RawPath = r.URL.Path
			r.URL.Path, _ = url.PathUnescape(r.URL.RawPath)
			a.serve(&o, w, r)
		})
		methods[o.path] = append(methods[o.path], o.method)
	}
	for path, known := range methods {
		slices.Sort(known)
		a.mux.HandleFunc(path, func(w http.ResponseWriter, _ *http.Request) {
			allow := strings.Join(known, ", ")
			w.Header().Set("Allow", allow)
			problem(http.StatusMethodNotAllowed, "use one of the methods %s", allow).Answer(w)
		})
	}
	a.mux.HandleFunc("/", nothing)
	a.serveSpec(served)
	return http.HandlerFunc(a.route), nil
}

// route passes the path to the mux still escaped. Otherwise [http.ServeMux] would treat an id that
// is a single slash as the end of the path.
func (a *api) route(w http.ResponseWriter, r *http.Request) {
	if a.env.Requests.Stopping() {
		w.Header().Set("Connection", "close") // the caller's next connection reaches another node
	}
	escaped := r.URL.EscapedPath()
	if path.Clean(escaped) != escaped {
		nothing(w, r)
		return
	}
	shown, u := *r, *r.URL
	u.Path, u.RawPath = escaped, ""
	shown.URL = &u
	a.mux.ServeHTTP(w, &shown)
}

func nothing(w http.ResponseWriter, _ *http.Request) {
	problem(http.StatusNotFound, "there is nothing at this address; /v1/docs lists the endpoints. "+
		"A slash in a room's id is written %%2F").Answer(w)
}

// operations returns all API operations.
func (a *api) operations() []operation {
	return slices.Concat(a.roomOperations(), a.usageOperations(), a.exportOperations(), a.documentOperations(), a.entityOperations(), a.schemaOperations(),
		a.changeOperations(), a.historyOperations(), a.versionOperations(), a.fileOperations(), a.ruleOperations(),
		a.sessionOperations(), a.banOperations(), a.subjectOperations(), a.presenceOperations(), a.sayOperations(), a.nodeOperations(), a.eventOperations(), a.traceOperations(),
		a.revocationOperations(), a.webhookOperations(), a.partitionOperations(), a.archiveOperations(), a.meOperations(),
		a.healthOperations())
}
