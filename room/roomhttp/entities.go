package roomhttp

import (
	"cmp"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/danielgtaylor/huma/v2"

	"github.com/weftsync/weft/internal/driver/search"
	"github.com/weftsync/weft/internal/engine/patch"
	"github.com/weftsync/weft/internal/engine/rules"
	"github.com/weftsync/weft/internal/flow"
	"github.com/weftsync/weft/internal/memory/budget"
	"github.com/weftsync/weft/internal/memory/cost"
	"github.com/weftsync/weft/internal/wire"
	"github.com/weftsync/weft/internal/wire/apiv1"
	"github.com/weftsync/weft/room"
	"github.com/weftsync/weft/room/history"
)

func (a *api) entityOperations() []operation {
	fields := listQuery("fields", "Return only these components (`block`) or fields (`block.position`). Repeat the parameter, or use commas.")
	return []operation{
		{
			method: "GET", path: "/v1/rooms/{room}/entities", id: "listEntities", scope: RoomsRead,
			summary: "Lists the entities of a document that meet all given conditions, in the order of their ids. The singletons form the entity `SINGLETON`.",
			params: slices.Concat([]*huma.Param{
				listQuery("id", "Only the entities with these ids. Repeat the parameter for each id."),
				listQuery("component", "Only entities that have all of these components. Repeat the parameter, or use commas."),
				query("text", "string", "Only entities with this text in a field, in upper or lower case. Of HTML, only the visible text counts."),
				listQuery("in", "The components or fields in which to look for `text`. Default: all, except those that the schema shows to hold no prose."),
				fields, limitParam, query("after", "string", "The `next` of the previous page."),
			}, atParams),
			status: http.StatusOK, responseBody: asJSON(entityList{}), errors: historyErrors,
			do: a.listEntities,
		},
		{
			method: "GET", path: "/v1/rooms/{room}/entities/{entity}", id: "getEntity", scope: RoomsRead,
			summary: "Returns one entity with its components.",
			params:  append([]*huma.Param{fields}, atParams...),
			status:  http.StatusOK, responseBody: asJSON(entity{}), errors: historyErrors,
			do: a.getEntity,
		},
		{
			method: "DELETE", path: "/v1/rooms/{room}/entities/{entity}", id: "deleteEntity", scope: RoomsEdit,
			summary: "Deletes all components of an entity as one change. Other entities that refer to it stay as they are.",
			params:  append([]*huma.Param{query("clientId", "string", "The author that other clients see. Default: server.")}, conditionHeaders...),
			status:  http.StatusOK, responseBody: asJSON(changed{}), errors: []int{http.StatusNotFound},
			conditional: true, keys: storedByRoom, do: a.deleteEntity,
		},
	}
}

// entity describes the output of [search.Query.AppendJSON].
type entity struct {
	ID         string                    `json:"id"`
	Author     string                    `json:"author,omitempty" doc:"The subject that first created the entity, if any."`
	Components map[string]map[string]any `json:"components" doc:"The stored fields, by the name of their component. A field that was never written is missing."`
}

type entityList struct {
	Timestamp int64 `json:"timestamp" doc:"The timestamp of the document that was read."`
	apiv1.List[entity]
	Warnings []string `json:"warnings,omitempty" nullable:"false" doc:"For people: likely mistakes in the search, such as names that the schema lacks, 10 at most. The search runs all the same."`
}

var errNoEntity = problem(http.StatusNotFound, "there is no such entity; its id is the part of a key before the slash")

// maxSearch limits the query string of a search, in bytes, because a cluster's log carries it.
const maxSearch = 64 << 10

// checkSearch refuses an empty parameter, which is probably an unset variable and must not select everything.
func (x *exchange) checkSearch() error {
	if len(x.r.URL.RawQuery) > maxSearch {
		return problem(http.StatusBadRequest, "the query string has more than %d bytes; ask in parts", maxSearch)
	}
	for name, values := range x.values {
		if name != "after" && slices.ContainsFunc(values, func(v string) bool { return strings.TrimSpace(v) == "" || !utf8.ValidString(v) }) {
			return problem(http.StatusBadRequest, "the parameter %s is empty or is not UTF-8; give it a value, or leave it out", name)
		}
	}
	return nil
}

// names reads a parameter that lists components or fields.
func (x *exchange) names(parameter string) (names []string) {
	for _, value := range x.query(parameter) {
		for name := range strings.SplitSeq(value, ",") {
			if name = strings.TrimSpace(name); name != "" || len(names) == 0 { // a comma may end the list
				names = append(names, name)
			}
		}
	}
	return names
}

// describeText tells a query which fields hold HTML and which hold no prose. Such a field is searched only if the
// caller names it, and then for its whole value.
func describeText(q *search.Query, set *rules.Set) {
	var html, coded []string
	for _, f := range set.HTML {
		html = append(html, f.Component+"."+f.Name)
	}
	for name, component := range set.Schema {
		for field, def := range component.Fields {
			if def.IsCoded() {
				coded = append(coded, name+"."+field)
			}
		}
	}
	q.HTML, q.NotIn = search.NamesOf(html...), search.NamesOf(coded...)
	q.Exact = search.Names{}
	for name := range q.In {
		q.Exact[name] = q.NotIn[name]
		delete(q.NotIn, name)
	}
}

// find carries out a query on the present document or on an earlier document. The entities count as memory in use
// until free is called, even on error.
func (a *api) find(x *exchange, q *search.Query, at history.Moment) (found []search.Entity, timestamp int64, free func(), err error) {
	var s *room.Snapshot
	switch free = func() {}; {
	case !at.IsZero():
		s, free, err = a.documentAt(x, at)
	case any(a.driven.Cluster) == any(a.config.Host): // not a wrapper, whose Document may hide something
		s, err = a.driven.DocumentFor(x.r.Context(), x.room, q)
	default:
		s, err = a.config.Host.Document(x.r.Context(), x.room)
	}
	if err != nil {
		return nil, 0, free, err
	}
	found, err = a.search(x, q, s)
	free()
	if err != nil {
		return nil, 0, func() {}, err
	}
	size := 0
	for _, e := range found {
		for _, c := range e.Components {
			size += c.TextSize()
		}
	}
	if free, err = a.bodies.reserve(x, budget.BodySending, int64(size)); err == nil {
		err = cost.Reserve(x.r.Context(), size, 2*size) // the answer grows by copying
	}
	return found, s.Timestamp(), free, err
}

// search waits for a CPU slot, which also bounds how many searches have their index in memory.
func (a *api) search(x *exchange, q *search.Query, s *room.Snapshot) ([]search.Entity, error) {
	const componentBytes = 200 // typical of a drawing
	job := flow.Work(x.room, s.Len()*componentBytes)
	if err := a.env.CPU.Acquire(x.r.Context(), job); err != nil {
		return nil, err
	}
	defer a.env.CPU.Release(job)
	return q.Find(x.r.Context(), s)
}

// afterEmptyID is the cursor of a page that ends with the empty id, since an empty cursor means the first page. No id
// has a slash.
const afterEmptyID = "/"

func (a *api) listEntities(x *exchange) error {
	limit, badLimit := x.limit()
	at, badMoment := x.at()
	if err := cmp.Or(badLimit, badMoment, x.checkSearch(), x.single("text", "limit", "after")); err != nil {
		return err
	}
	q := &search.Query{
		IDs: search.NamesOf(x.query("id")...), Components: search.NamesOf(x.names("component")...), Text: x.text("text"), In: search.NamesOf(x.names("in")...),
		Fields: search.NamesOf(x.names("fields")...), After: x.text("after"), Limit: limit + 1, // the extra entity shows that another page follows
	}
	if q.After == afterEmptyID {
		q.After = search.AfterEmpty
	}
	if q.Text == "" && len(q.In) > 0 {
		return problem(http.StatusBadRequest, "the parameter in says where to look for text, which is missing")
	}
	set := rules.Current(a.driven.Rules)
	if set != nil && q.Text != "" {
		describeText(q, set)
	}
	found, timestamp, free, err := a.find(x, q, at)
	defer free()
	if err != nil {
		return err
	}
	next := []byte("null")
	if len(found) > limit {
		found, next = found[:limit], wire.AppendQuoted(nil, cmp.Or(found[limit-1].ID, afterEmptyID))
	}
	b := fmt.Appendf(nil, `{"timestamp":%d,"items":[`, timestamp)
	for i, e := range found {
		b = q.AppendJSON(patch.Comma(b, i == 0), e)
	}
	b = fmt.Appendf(b, `],"next":%s`, next)
	if warnings := x.searchWarnings(set, len(found) > 0); len(warnings) > 0 {
		b = append(b, `,"warnings":[`...)
		for i, warning := range warnings {
			b = wire.AppendQuoted(patch.Comma(b, i == 0), warning)
		}
		b = append(b, ']')
	}
	x.sendJSON(append(b, '}'))
	return nil
}

// sendJSON answers with text that is JSON already.
func (x *exchange) sendJSON(text []byte) {
	x.w.Header().Set("Content-Type", "application/json")
	_, _ = x.w.Write(append(text, '\n')) // the caller may be gone
}

// entityQuery selects the entity in the path.
func (x *exchange) entityQuery() *search.Query {
	return &search.Query{IDs: search.NamesOf(x.r.PathValue("entity")), Limit: 1}
}

func (a *api) getEntity(x *exchange) error {
	at, err := x.at()
	if err := cmp.Or(err, x.checkSearch()); err != nil {
		return err
	}
	q := x.entityQuery()
	q.Fields = search.NamesOf(x.names("fields")...)
	found, timestamp, free, err := a.find(x, q, at)
	defer free()
	if err != nil {
		return err
	}
	if len(found) == 0 {
		return errNoEntity
	}
	x.w.Header().Set("ETag", etag(timestamp))
	x.sendJSON(q.AppendJSON(nil, found[0]))
	return nil
}

func (a *api) deleteEntity(x *exchange) error {
	id, w := x.r.PathValue("entity"), room.Write{Client: x.text("clientId")}
	if id+"/" == singleton {
		return problem(http.StatusUnprocessableEntity, "singletons cannot be deleted, because open pages would keep them; set their fields instead")
	}
	if err := checkID("clientId", cmp.Or(w.Client, "server")); err != nil {
		return err
	}
	w.Key, w.Body = x.idempotency(fmt.Appendf(nil, "%q %q", id, w.Client))
	var timestamp int64
	err := a.conditionally(x, func(must *int64) (err error) {
		w.If = must
		timestamp, err = a.writeDeletion(x, w)
		return err
	})
	if err != nil {
		return err
	}
	x.w.Header().Set("ETag", etag(timestamp))
	return x.send(http.StatusOK, apiv1.Changed{Timestamp: timestamp})
}

// writeDeletion deletes the components that the entity has now. As when a page deletes a shape, a component that
// someone adds at the same moment stays, unless the write has a condition.
func (a *api) writeDeletion(x *exchange, w room.Write) (int64, error) {
	found, _, free, err := a.find(x, x.entityQuery(), history.Moment{})
	defer free()
	if err != nil && !errors.Is(err, room.ErrNoRoom) {
		return 0, err
	}
	if len(found) == 0 { // an earlier attempt may have deleted it
		if timestamp, err := a.earlierWrite(x, w); !errors.Is(err, errNotWritten) {
			return timestamp, err
		}
		return 0, cmp.Or[error](err, errNoEntity)
	}
	var deletions wire.ComponentPatches
	for _, c := range found[0].Components {
		deletions = append(deletions, patch.Deletion(c.Key))
	}
	w.Patches = patch.Encode(patch.NonEmpty(deletions))
	return a.config.Host.Write(x.r.Context(), x.room, w)
}
