package engine

import (
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"time"

	"github.com/weftsync/weft/internal/pieces"
	"github.com/weftsync/weft/internal/usertext"
	"github.com/weftsync/weft/room/protocol"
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
	Document    *Snapshot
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

// NewWrite returns the request for a write. The error wraps [ErrBadPatch] if the patches are
// malformed or exceed the limits.
func NewWrite(w Write, limits protocol.Limits) (*Request, error) {
	if err := usertext.CheckUTF8(w.Patches); err != nil {
		return nil, fmt.Errorf("%w: %w", ErrBadPatch, err)
	}
	if _, err := ParsePatches(w.Patches, limits); err != nil {
		return nil, err
	}
	r := &Request{Kind: AskWrite, Client: w.Client, If: w.If, Keys: quotedKeys(w.Keys), Text: w.Patches}
	if r.Client == "" {
		r.Client = "server"
	}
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
		if r.Kind != AskWrite { // whose digests are in rooms that earlier releases stored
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
		return nil, fmt.Errorf("%w: %w", ErrBadPatch, err)
	}
	if !json.Valid(event) {
		return nil, fmt.Errorf("%w: this is not JSON", ErrBadPatch)
	}
	return &Request{Kind: AskSay, Text: event}, nil
}

// NewRead returns a request to read a document, or only the given keys.
func NewRead(keys []string) *Request {
	return &Request{Kind: AskRead, Keys: quotedKeys(keys)}
}

func quotedKeys(keys []string) (quoted []string) {
	for _, key := range keys {
		quoted = append(quoted, string(protocol.AppendQuoted(nil, key)))
	}
	return quoted
}

// NewCreate returns a request to create a room from s, or an empty room if s is nil.
func NewCreate(s *Snapshot) (*Request, error) {
	r := &Request{Kind: AskCreate}
	if s == nil {
		return r, nil
	}
	bare, err := s.WithRecord(nil)
	if err == nil {
		if s.record != nil { // this much of the record is about the document
			bare.record = &Record{Superseded: s.record.Superseded}
		}
		r.Text, err = bare.MarshalJSON()
	}
	return r, err
}

// NewBan returns a request to ban a client or lift its ban.
func NewBan(client string, d time.Duration, reason string) *Request {
	return &Request{Kind: AskBan, Client: client, For: inClock(d), Reason: protocol.CutReason(reason)}
}

// NewDelete returns a request to delete a room.
func NewDelete(closedFor time.Duration) *Request {
	return &Request{Kind: AskDelete, For: inClock(closedFor)}
}

// NewGuardedCreate is [NewCreate] with a guard.
func NewGuardedCreate(s *Snapshot, g Guard) (*Request, error) {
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

// GuardedOutcome returns the outcome of a guarded request, from the result of asking it.
func GuardedOutcome(a *Answer, err error) (Info, error) {
	switch {
	case a != nil && a.Refused != RoomFailed && !a.Guarded:
		return Info{}, ErrUpgrading
	case err != nil:
		return Info{}, err
	}
	return a.Info, nil
}

// NewRestore returns the request for a restore.
func NewRestore(r Restore) (*Request, error) {
	if r.Document == nil {
		return nil, fmt.Errorf("%w: there is no document", ErrBadSnapshot)
	}
	q := &Request{Kind: AskRestore, Client: r.Client, If: r.If, DryRun: r.DryRun, OnlyDeleted: r.OnlyDeleted}
	q.Keys = withComponents(quotedKeys(r.Keys), r.Document)
	switch {
	case q.Keys != nil:
		r.Document = r.Document.Document().only(q.Keys)
	case r.Keys != nil: // a request would take an empty list for all keys
		r.Document, q.OnlyDeleted = new(Snapshot), true
	}
	q.Text = r.Document.wrapLive(`{"timestamp":0,"state":`, string(appendAllAuthors(nil, r.Document.pages))+"}")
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
