package history

import (
	"context"
	"encoding/json"
	"strings"

	"github.com/weftsync/weft/internal/engine/document"
	"github.com/weftsync/weft/internal/engine/patch"
	"github.com/weftsync/weft/internal/memory/cost"
	"github.com/weftsync/weft/internal/text/shorttext"
	"github.com/weftsync/weft/internal/wire"
)

// Unmatched is a subject, a client or a key that nothing has.
type Unmatched struct {
	// Kind is "subject", "clientId" or "key". It is "pair" for a client that has changes, but none by the given subject.
	Kind string
	Name string
	// Near has a few names that may have been meant. It has Name itself if a subject was given as a
	// client, or a client as a subject; then NearKind is the other kind.
	Near     []string
	NearKind string
}

// Unmatched explains an empty result. It returns those of q's subject, client and key that no change in
// q's span has. It returns none if the span is too long to search.
func (h *History) Unmatched(ctx context.Context, room string, q Query) ([]Unmatched, error) {
	if q.Subject+q.Client+q.Key == "" {
		return nil, nil
	}
	o, err := h.outline(ctx, room, q.To)
	if err == nil {
		q.Span, err = o.resolve(q.Span)
	}
	if err != nil {
		return nil, err
	}
	t, err := h.begin(ctx, room)
	if err != nil {
		return nil, err
	}
	defer t.end()
	subject, client, key := shorttext.Search{Typed: q.Subject}, shorttext.Search{Typed: q.Client}, shorttext.Search{Typed: q.Key}
	subjectAsClient, clientAsSubject := subject, client
	paired := q.Subject == "" || q.Client == ""
	whole, err := t.eachChange(ctx, o, q.Span, func(c *Change) {
		paired = paired || c.Client == q.Client && (c.Subject == q.Subject || c.User == q.Subject)
		subject.See(c.Subject)
		subject.See(c.User)
		client.See(c.Client)
		subjectAsClient.See(c.Client)
		clientAsSubject.See(c.Subject)
		clientAsSubject.See(c.User)
		if q.Key != "" && !key.Found {
			t.searchKeys(ctx, o, c, &key)
		}
	})
	if err != nil || !whole {
		return nil, err
	}
	var all []Unmatched
	for _, one := range []struct {
		kind, otherKind string
		own, other      shorttext.Search
	}{{"subject", "clientId", subject, subjectAsClient}, {"clientId", "subject", client, clientAsSubject}, {kind: "key", own: key}} {
		switch name := one.own.Typed; {
		case name == "" || one.own.Found:
		case one.other.Found:
			all = append(all, Unmatched{one.kind, name, []string{name}, one.otherKind})
		default:
			all = append(all, Unmatched{one.kind, name, one.own.Near(), one.kind})
		}
	}
	if !paired && subject.Found && client.Found {
		all = append(all, Unmatched{Kind: "pair", Name: q.Client, NearKind: "pair"})
	}
	return all, nil
}

// eachChange calls visit for the changes of a span, and reports whether it got to all of them.
func (t *task) eachChange(ctx context.Context, o Outline, span Span, visit func(*Change)) (whole bool, err error) {
	if o.unstored {
		return true, nil
	}
	read := 0
	for s, err := range t.record.Stretches(cost.Reading(ctx, 0), t.room, Scan{Span: span}) {
		if err != nil || read >= searchBytes {
			return false, wrapUnread(err)
		}
		if err := affordTouched(ctx, s); err != nil {
			return false, err
		}
		read += s.Bytes
		for i := range s.Changes {
			if span.Has(&s.Changes[i]) {
				visit(&s.Changes[i])
			}
		}
	}
	return true, nil
}

// searchKeys adds the readable keys of a change to a search.
func (t *task) searchKeys(ctx context.Context, o Outline, c *Change, search *shorttext.Search) {
	touched, _ := c.Touched() // a list reports the damage
	for key := range touched {
		searchKey(key, search)
	}
	if imported, _ := c.Replaced(); imported > 0 {
		if s, err := t.document(ctx, o, Timestamp(c.Timestamp), 1); err == nil {
			for key := range document.Keys(s) {
				searchKey(key, search)
			}
		}
	}
}

// searchKey adds a key, which is a JSON string, to a search. It adds only the entity id if that is what was typed.
func searchKey(quoted string, search *shorttext.Search) {
	key := quoted[1 : len(quoted)-1]
	if strings.Contains(key, `\`) {
		_ = json.Unmarshal([]byte(quoted), &key) // the engine has made it
	}
	if _, ok := patch.EntityOf(quoted); ok && !strings.Contains(search.Typed, "/") {
		key, _, _ = strings.Cut(key, "/")
	}
	search.See(key)
}

// maxCompared bounds how many unmatched keys of a restore get near names.
const maxCompared = 10

// UnmatchedKeys returns the keys, or ids of entities, that a document neither has nor has had.
func UnmatchedKeys(keys []string, s *Snapshot) (all []Unmatched) {
	known := map[string]bool{}
	for key := range document.Keys(s) {
		known[key] = true
		if entity, ok := patch.EntityOf(key); ok {
			known[entity+`"`] = true
		}
	}
	for _, key := range keys {
		quoted := string(wire.AppendQuoted(nil, key))
		if known[quoted] {
			continue
		}
		known[quoted] = true // it may be repeated
		search := shorttext.Search{Typed: key}
		if len(all) < maxCompared {
			for key := range document.Keys(s) {
				searchKey(key, &search)
			}
		}
		all = append(all, Unmatched{"key", key, search.Near(), "key"})
	}
	return all
}
