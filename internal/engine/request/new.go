package request

import (
	"cmp"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"time"

	"github.com/weftsync/weft/internal/engine/document"
	"github.com/weftsync/weft/internal/engine/meta"
	"github.com/weftsync/weft/internal/engine/patch"
	"github.com/weftsync/weft/internal/engine/policy"
	"github.com/weftsync/weft/internal/memory/pieces"
	"github.com/weftsync/weft/internal/text/usertext"
	"github.com/weftsync/weft/internal/wire"
)

// Write is converted from room.Write, which documents the fields.
type Write struct {
	Patches   json.RawMessage
	Client    string
	If        *int64
	Keys      []string
	Key, Body string
}

// Restore is converted from room.Restore.
type Restore struct {
	Document    *document.Snapshot
	Keys        []string
	OnlyDeleted bool
	DryRun      bool
	Client      string
	If          *int64
	Key, Body   string
}

// Guard is converted from room.Guard.
type Guard struct {
	If        *int64
	Key, Body string
}

// NewWrite returns the request for a write. The error wraps [patch.ErrMalformed] if the patches are
// malformed or exceed the limits.
func NewWrite(w Write, limits wire.Limits) (*Request, error) {
	if err := usertext.CheckUTF8(w.Patches); err != nil {
		return nil, fmt.Errorf("%w: %w", patch.ErrMalformed, err)
	}
	if _, err := patch.Parse(w.Patches, limits); err != nil {
		return nil, err
	}
	r := &Request{Kind: AskWrite, Client: cmp.Or(w.Client, "server"), If: w.If, Keys: patch.Quoted(w.Keys), Text: w.Patches}
	r.setKey(w.Key, w.Body)
	return r, nil
}

// setKey gives a request an idempotency key, unless key is empty; see [Write].
func (r *Request) setKey(key, body string) {
	if key == "" {
		return
	}
	r.Key, r.Body = digest(key), digest(body)
	if body == "" {
		condition := ""
		if r.If != nil {
			condition = fmt.Sprint(*r.If)
		}
		parts := []string{r.Client, condition, pieces.String(r.Text)}
		if r.Kind != AskWrite { // a write's digest must match the digests that earlier releases stored
			parts = append(parts, string(r.Kind), fmt.Sprint(r.For))
		}
		if r.Kind == AskRestore && (r.Keys != nil || r.OnlyDeleted) {
			parts = append(append(parts, fmt.Sprint(r.OnlyDeleted)), r.Keys...)
		}
		r.Body = digest(parts...)
	}
}

// digest returns a short hash of a list of strings.
func digest(texts ...string) string {
	h := sha256.New()
	for _, t := range texts {
		_, _ = fmt.Fprintf(h, "%d:%s", len(t), t)
	}
	return base64.RawURLEncoding.EncodeToString(h.Sum(nil)[:12])
}

// NewSay returns a request to broadcast an event.
func NewSay(event json.RawMessage) (*Request, error) {
	if err := usertext.CheckUTF8(event); err != nil {
		return nil, fmt.Errorf("%w: %w", patch.ErrMalformed, err)
	}
	if !json.Valid(event) {
		return nil, fmt.Errorf("%w: this is not JSON", patch.ErrMalformed)
	}
	return &Request{Kind: AskSay, Text: event}, nil
}

// NewRead returns a request to read a document, or only the given keys.
func NewRead(keys []string) *Request {
	return &Request{Kind: AskRead, Keys: patch.Quoted(keys)}
}

// NewCreate returns a request to create a room from s, or an empty room if s is nil.
func NewCreate(s *document.Snapshot) (*Request, error) {
	r := &Request{Kind: AskCreate}
	if s == nil {
		return r, nil
	}
	var err error
	record := document.RecordOf(s)
	r.Text, err = document.WithRecord(s, meta.Record{Superseded: record.Superseded, Fills: record.Fills, Receipts: record.Receipts}).MarshalJSON() // the rest of the record is not about the document
	return r, err
}

// NewBan returns a request to ban a client or lift its ban.
func NewBan(client string, d time.Duration, reason string) *Request {
	return &Request{Kind: AskBan, Client: client, For: meta.Ticks(d), Reason: wire.CutReason(reason)}
}

// NewModerate returns a request to impose a measure about a subject, or to lift it.
func NewModerate(m meta.Measure, d time.Duration) *Request {
	m.Reason = wire.CutReason(m.Reason)
	return &Request{Kind: AskModerate, Measure: &m, For: meta.Ticks(d)}
}

// NewDelete returns a request to delete a room.
func NewDelete(closedFor time.Duration) *Request {
	return &Request{Kind: AskDelete, For: meta.Ticks(closedFor)}
}

// NewGuardedCreate is [NewCreate] with a guard.
func NewGuardedCreate(s *document.Snapshot, g Guard) (*Request, error) {
	r, err := NewCreate(s)
	r.Kind, r.If = AskGuardedCreate, g.If
	r.setKey(g.Key, g.Body)
	return r, err
}

// NewGuardedDelete is [NewDelete] with a guard.
func NewGuardedDelete(closedFor time.Duration, g Guard) *Request {
	r := NewDelete(closedFor)
	r.Kind, r.If = AskGuardedDelete, g.If
	r.setKey(g.Key, g.Body)
	return r
}

// NewRestore returns the request for a restore.
func NewRestore(r Restore) (*Request, error) {
	if r.Document == nil {
		return nil, fmt.Errorf("%w: there is no document", document.ErrBadSnapshot)
	}
	q := &Request{Kind: AskRestore, Client: r.Client, If: r.If, DryRun: r.DryRun, OnlyDeleted: r.OnlyDeleted}
	q.Keys = document.WithComponents(patch.Quoted(r.Keys), r.Document)
	switch {
	case q.Keys != nil:
		r.Document = document.Open(r.Document).Only(q.Keys)
	case r.Keys != nil: // a request would treat an empty list as all keys
		r.Document, q.OnlyDeleted = new(document.Snapshot), true
	}
	q.Text = document.LiveJSON(r.Document)
	if !r.DryRun {
		q.setKey(r.Key, r.Body)
	}
	return q, nil
}

// NewRecall returns a request that changes nothing. If the room remembers a restore or a revert with
// the key and the body, which must not be empty, the answer is that request's.
func NewRecall(key, body string) *Request {
	r := &Request{Kind: AskInfo}
	r.setKey(key, body)
	return r
}

// NewRevert returns the request for a plan; see [undo.Planner.Plan].
func NewRevert(plan []byte, past Past, client string, dryRun bool, g Guard) *Request {
	r := &Request{Kind: AskRevert, Client: client, If: g.If, DryRun: dryRun, Past: &past, Text: plan}
	if !dryRun {
		r.setKey(g.Key, g.Body)
	}
	return r
}

// NewRecover returns the request that gives a room back its lost changes, from a snapshot that has them.
func NewRecover(s *document.Snapshot) (*Request, error) {
	text, err := s.MarshalJSON()
	return &Request{Kind: AskRecover, Text: text}, err
}

// NewRepair returns the write that repairs a room. The write is refused if any component that it repairs has changed
// since the document was checked.
func NewRepair(r *policy.Repair) *Request {
	l, timestamp := r.Patches()
	return &Request{Kind: AskWrite, Client: "repair", Cures: true, If: &timestamp, Keys: patch.SortedKeys(patch.Keys(l)), Text: patch.Encode(l.Patches)}
}
