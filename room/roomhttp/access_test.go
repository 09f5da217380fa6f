package roomhttp

import (
	"context"
	"errors"
	"maps"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/weftsync/weft/internal/assembly/revoke"
	"github.com/weftsync/weft/internal/observe/journal"
	"github.com/weftsync/weft/internal/wire/apiv1"
	"github.com/weftsync/weft/room"
	"github.com/weftsync/weft/room/protocol"
	"github.com/weftsync/weft/room/webhook"
)

// aboutRoom marks operations on a single room, which the key must cover.
const aboutRoom = true

// rights lists the access that each operation requires. Every new operation needs an entry.
var rights = map[string]struct {
	scope string
	room  bool
}{
	"listFiles":          {RoomsRead, aboutRoom},
	"getFile":            {RoomsRead, aboutRoom},
	"listRoomsWithFiles": {RoomsRead, false},
	"putFile":            {RoomsEdit, aboutRoom},
	"deleteFile":         {RoomsWrite, aboutRoom},
	"pruneFiles":         {RoomsWrite, aboutRoom},

	"listRooms":      {RoomsRead, false}, // lists only the key's rooms
	"getRoom":        {RoomsRead, aboutRoom},
	"createRoom":     {RoomsWrite, aboutRoom},
	"deleteRoom":     {RoomsWrite, aboutRoom},
	"copyRoom":       {RoomsWrite, aboutRoom}, // and needs the other room, too
	"getDocument":    {RoomsRead, aboutRoom},
	"patchDocument":  {RoomsEdit, aboutRoom},
	"revertChanges":  {RoomsEdit, aboutRoom},
	"saveVersion":    {RoomsWrite, aboutRoom},
	"deleteVersion":  {RoomsWrite, aboutRoom},
	"listVersions":   {RoomsRead, aboutRoom},
	"listHistory":    {RoomsRead, aboutRoom},
	"restoreRoom":    {RoomsWrite, aboutRoom},
	"getChanges":     {RoomsRead, aboutRoom},
	"getPresence":    {RoomsRead, aboutRoom},
	"putPresence":    {RoomsEdit, aboutRoom},
	"deletePresence": {RoomsEdit, aboutRoom},
	"sendEvent":      {RoomsWrite, aboutRoom},

	"listSessions":  {Sessions, aboutRoom},
	"changeSession": {Sessions, aboutRoom},
	"endSession":    {Sessions, aboutRoom},
	"listBans":      {Sessions, aboutRoom},
	"liftBans":      {Sessions, aboutRoom},
	"getBan":        {Sessions, aboutRoom},
	"liftBan":       {Sessions, aboutRoom},

	"listNodes":      {Nodes, false},
	"cordonNode":     {Nodes, false},
	"drainNode":      {Nodes, false},
	"uncordonNode":   {Nodes, false},
	"listPartitions": {Nodes, false},

	"getUsage":   {RoomsRead, false}, // only the key's rooms
	"listExport": {RoomsRead, false}, // only the key's rooms
	"exportRoom": {RoomsRead, aboutRoom},
	"ban":        {Sessions, aboutRoom},

	"listSubjects":     {Sessions, aboutRoom},
	"getSubject":       {Sessions, aboutRoom},
	"banSubject":       {Sessions, aboutRoom},
	"liftSubjectBan":   {Sessions, aboutRoom},
	"grantSubject":     {Sessions, aboutRoom},
	"liftSubjectGrant": {Sessions, aboutRoom},

	"getArchive":  {Nodes, false},
	"warmArchive": {Nodes, false},
	"coolArchive": {Nodes, false},

	"listWebhooks":       {Webhooks, false},
	"listFailedWebhooks": {Webhooks, false}, // only for the key's rooms
	"replayWebhooks":     {Webhooks, false}, // likewise
	"testWebhook":        {Webhooks, false},

	"getConfig":         {Admin, false},
	"getEvents":         {Admin, false}, // hides the names of other rooms
	"traceRoom":         {Admin, aboutRoom},
	"listRevocations":   {Admin, false},
	"revoke":            {Admin, false},
	"endRevocation":     {Admin, false},
	"endRevocationByID": {Admin, false},

	"checkRoom":     {RoomsRead, aboutRoom},
	"repairRoom":    {RoomsWrite, aboutRoom},
	"previewRepair": {RoomsWrite, false},

	"listEntities": {RoomsRead, aboutRoom},
	"getEntity":    {RoomsRead, aboutRoom},
	"deleteEntity": {RoomsEdit, aboutRoom},

	"getSchema": {anyScope, false},
	"getHealth": {anyScope, false}, // the causes need the scope nodes
	"getMe":     {anyScope, false},
	"getRules":  {anyScope, false}, // the counts need the scope nodes
}

// bearer grants the scopes named in the key, for rooms that start with "a".
type bearer struct{}

func (bearer) Authenticate(r *http.Request) (Caller, error) {
	scope, ok := strings.CutPrefix(r.Header.Get("Authorization"), "Bearer ")
	if !ok {
		return nil, errors.New("who are you?")
	}
	return only(scope), nil
}

func TestEveryOperationChecksAccess(t *testing.T) {
	x := start(t, func(c *Config) {
		c.Access, c.Revocations, c.Health = bearer{}, revoke.New(nil), func(context.Context) []Finding { return nil }
	})
	var spec struct {
		Paths map[string]map[string]struct {
			OperationID, Description string
			Parameters               []struct{ Name, In string }
		}
	}
	x.get("/v1/openapi.json").decode(&spec)
	seen := map[string]bool{}
	for path, methods := range spec.Paths {
		for method, o := range methods {
			may, known := rights[o.OperationID]
			if seen[o.OperationID] = true; !known {
				t.Errorf("no access rule for %s", o.OperationID)
				continue
			}
			at := func(room string) string {
				to := strings.NewReplacer("{room}", room, "{entity}", "e", "{session}", "s", "{client}", "c", "{subject}", "u", "{node}", "none", "{id}", "jti:none").Replace(path)
				for _, p := range o.Parameters {
					if p.In == "query" && p.Name == "room" {
						to += "?room=" + room
					}
				}
				return to
			}
			is := func(room, scope string, status int) {
				t.Helper()
				header := []string{}
				if scope != "" {
					header = []string{"Authorization", "Bearer " + scope}
				}
				got := x.begin(strings.ToUpper(method), at(room), header...)
				if got != status && (status != 0 || got == http.StatusUnauthorized || got == http.StatusForbidden) {
					t.Errorf("%s of %s for %q: %d, want %d", o.OperationID, room, scope, got, status)
				}
			}
			is("a1", "", http.StatusUnauthorized)
			if may.scope == anyScope {
				is("a1", RoomsRead, http.StatusOK)
				continue
			}
			if !strings.Contains(o.Description, "`"+may.scope+"`") {
				t.Errorf("%s is described with %s", o.OperationID, o.Description)
			}
			for _, scope := range Scopes {
				if scope == RoomsWrite && may.scope == RoomsEdit {
					is("a1", scope, 0)
					is("b1", scope, http.StatusForbidden)
				} else if scope != may.scope {
					is("a1", scope, http.StatusForbidden)
				}
			}
			is("a1", may.scope, 0) // it may still fail for other reasons
			if may.room {
				is("b1", may.scope, http.StatusForbidden)
			}
		}
	}
	if len(seen) != len(rights) {
		t.Errorf("%v is gone", slices.DeleteFunc(slices.Collect(maps.Keys(rights)), func(id string) bool { return seen[id] }))
	}
}

// begin sends a request and returns the status without waiting for a stream to end.
func (x *fixture) begin(method, path string, headers ...string) int {
	x.Helper()
	ctx, cancel := context.WithCancel(x.Context())
	defer cancel()
	r, err := http.NewRequestWithContext(ctx, method, x.server.URL+path, nil)
	if err != nil {
		x.Fatal(err)
	}
	for i := 0; i < len(headers); i += 2 {
		r.Header.Add(headers[i], headers[i+1])
	}
	response, err := x.server.Client().Do(r)
	if err != nil {
		x.Fatal(err)
	}
	response.Body.Close()
	return response.StatusCode
}

// A key can list and replay only the webhooks of its own rooms.
func TestWebhooksAreScopedToKey(t *testing.T) {
	queue, err := webhook.OpenFile(t.TempDir(), nil, nil)
	if err != nil {
		t.Fatal(err)
	}
	defer queue.Close()
	sender, err := webhook.NewSender(webhook.Config{})
	if err != nil {
		t.Fatal(err)
	}
	endpoint := webhook.Endpoint{URL: "https://example.com", Secret: "whsec_MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSwMfKQ9r8GKYqr"}
	sender.SetEndpoints([]webhook.Endpoint{endpoint})
	if _, err := queue.Serve(t.Context(), []string{endpoint.Name()}); err != nil {
		t.Fatal(err)
	}
	ids := map[string]string{}
	for _, id := range []string{"a1", "b1", "a2"} {
		e := webhook.Event{Room: id, Notice: room.Notice{Kind: room.RoomCreated, Sequence: 1}}
		ids[id] = e.ID()
		if err := queue.Park(t.Context(), endpoint.Name(), webhook.Parked{Event: e, State: webhook.Failed, Next: time.Now().Add(time.Hour)}); err != nil {
			t.Fatal(err)
		}
	}
	x := start(t, func(c *Config) {
		c.Access, c.Webhooks = bearer{}, &webhook.Desk{Sender: sender, Queues: func() []webhook.Queue { return []webhook.Queue{queue} }}
	})
	key := []string{"Authorization", "Bearer webhooks"}
	var failed apiv1.List[webhook.Failure]
	x.get("/v1/webhooks/failed", key...).decode(&failed)
	if len(failed.Items) != 2 || failed.Items[0].Room[0] != 'a' || failed.Items[1].Room[0] != 'a' {
		t.Errorf("%+v", failed)
	}
	x.do("POST", "/v1/webhooks/replay", `{"id":"`+ids["b1"]+`"}`, key...).refused(http.StatusNotFound, "no failed event")
	x.do("POST", "/v1/webhooks/replay", `{}`, key...).is(http.StatusOK, `{"replayed":2}`)
}

// Server-wide events name only the key's rooms.
func TestEventsAreScopedToKey(t *testing.T) {
	t.Parallel()
	rooms := room.NewManager(room.Config{})
	notes := rooms.Driver().Env.Journal
	defer func() { _ = rooms.CloseAll(context.Background(), protocol.CloseRestart) }()
	notes.Note(journal.Entry{Kind: journal.Refused, Cause: "one", Subject: "a1"})
	notes.Note(journal.Entry{Kind: journal.Refused, Cause: "two", Subject: "b1"})
	s := serve(t, rooms, func(c *Config) { c.Access = bearer{} }).follow("/v1/events", "Authorization", "Bearer admin")
	subjects := map[string]string{}
	for len(subjects) < 3 {
		e := s.event()
		subjects[e.Cause] = e.Subject
	}
	if !maps.Equal(subjects, map[string]string{"joined": "", "one": "a1", "two": ""}) {
		t.Errorf("%q", subjects)
	}
}

// expiring is an Access whose keys expire.
type expiring struct{ over *atomic.Bool }

func (e expiring) Authenticate(*http.Request) (Caller, error) {
	if e.over.Load() {
		return nil, errors.New("this API key has expired")
	}
	return allowAll{}, nil
}

func TestStreamsEndWithTheirKeys(t *testing.T) {
	for _, path := range []string{changes, "/v1/events", "/v1/trace?room=r"} {
		synctest.Test(t, func(t *testing.T) {
			rooms := room.NewManager(room.Config{})
			defer func() { _ = rooms.CloseAll(context.Background(), protocol.CloseRestart) }()
			if _, err := rooms.Create(t.Context(), "r", nil); err != nil {
				t.Fatal(err)
			}
			over := new(atomic.Bool)
			handler, err := New(Config{Host: rooms, Access: expiring{over}})
			if err != nil {
				t.Fatal(err)
			}
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			r := httptest.NewRequestWithContext(ctx, http.MethodGet, path, nil)
			r.Header.Set("Accept", eventStream)
			done := make(chan struct{})
			go func() {
				defer close(done)
				handler.ServeHTTP(&streamRecorder{ResponseRecorder: httptest.NewRecorder()}, r)
			}()
			ended := func() bool {
				time.Sleep(3 * heartbeat)
				synctest.Wait()
				select {
				case <-done:
					return true
				default:
					return false
				}
			}
			if ended() {
				t.Errorf("%s ended although the key is valid", path)
			}
			if over.Store(true); !ended() {
				t.Errorf("%s continues without a key", path)
			}
			cancel()
			<-done
		})
	}
}
