package driver

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"
	"unicode/utf8"

	"github.com/weftsync/weft/internal/engine"
	"github.com/weftsync/weft/internal/engine/document"
	"github.com/weftsync/weft/internal/engine/meta"
	"github.com/weftsync/weft/internal/engine/request"
	"github.com/weftsync/weft/internal/engine/rules"
	"github.com/weftsync/weft/internal/storage/filestore"
	"github.com/weftsync/weft/internal/text/naming"
	"github.com/weftsync/weft/internal/wire"
)

// Host has those methods of room.Host that are one request to a room, whose contracts that interface states. Its fields
// are what Weft's own packages need of a manager or a node.
type Host struct {
	Env *Env
	// Ask sends a request to a room. If the room refuses it, Ask returns both the answer and its Err.
	Ask    func(ctx context.Context, room string, r *request.Request) (*request.Answer, error)
	Limits wire.Limits
	// Reserve waits until a room that has just been loaded has the given bytes to carry out an API request. It returns
	// the errors of a [budget.Refusable] ask. Otherwise the caller must call release, with whether the room has answered.
	Reserve func(ctx context.Context, room string, r *request.Request, work int) (release func(answered bool), err error)
	// Resident returns the bytes that a room takes in this process, without loading it.
	Resident func(room string) int
	// Salvage makes a damaged room fit to be opened. It may be nil.
	Salvage func(ctx context.Context, room string) error
	// HasSpace reports whether the storage has space for some bytes beyond what clients may still need.
	HasSpace func(bytes int64) bool
	// Files is nil if the storage cannot keep files.
	Files *filestore.Store
	// Archive returns once an archive has a room's changes so far.
	Archive func(ctx context.Context, room string) error
	Rules   *rules.Rules // may be nil
	// EvictIdle has the rooms without sessions leave memory soon.
	EvictIdle func()
	// SaveSoon has the changed rooms saved without waiting for their interval. It does not block, and may be nil.
	SaveSoon func()
	// Node shows what the host does.
	Node Node
	// Single is set for a single node, and Cluster for a cluster's node.
	Single  Single
	Cluster Cluster
	// Peers is nil unless the host is a cluster's node.
	Peers Peers
	// Findings lists the problems of a cluster, as this node sees them. It is nil for a single node.
	Findings func(ctx context.Context) []Finding
	// Unfit says why the host's config lets it open no room, or is nil.
	Unfit error
}

// Plain has the methods that room.Host and [Host] have alike. A manager and a node embed it.
type Plain interface {
	Say(ctx context.Context, room string, event json.RawMessage) error
	Create(ctx context.Context, room string, s *document.Snapshot) (meta.Info, error)
	Delete(ctx context.Context, room string, closedFor time.Duration) error
	Export(ctx context.Context, room string) (*document.Snapshot, error)
	Ban(ctx context.Context, room, client string, d time.Duration, reason string) error
	Bans(ctx context.Context, room string) ([]meta.Ban, error)
	Moderate(ctx context.Context, room string, m meta.Measure, d time.Duration) error
	Measures(ctx context.Context, room string) ([]meta.Measure, error)
}

type (
	subjectKey struct{}
	userKey    struct{}
	missingKey struct{}
)

// WithSubject returns a context whose requests the history attributes to subject.
func WithSubject(ctx context.Context, subject string) context.Context {
	return context.WithValue(ctx, subjectKey{}, subject)
}

// WithUser returns a context whose requests are made on behalf of a user, or of none if that is empty.
func WithUser(ctx context.Context, user string) context.Context {
	return context.WithValue(ctx, userKey{}, user)
}

// WithMissing returns a context under which a write stores its [request.Answer.Missing].
func WithMissing(ctx context.Context, to *meta.Positions) context.Context {
	return context.WithValue(ctx, missingKey{}, to)
}

var errBadUser = fmt.Errorf("the subject on whose behalf a room is changed must be UTF-8 of at most %d bytes", wire.MaxID)

// send sends a request with the context's subject and user.
func (h Host) send(ctx context.Context, room string, r *request.Request) (*request.Answer, error) {
	if !r.Kind.Reads() {
		r.Subject, _ = ctx.Value(subjectKey{}).(string)
		r.User, _ = ctx.Value(userKey{}).(string)
		if wire.IsLongID(r.User) || !utf8.ValidString(r.User) {
			return nil, errBadUser
		}
	}
	var repaired []rules.Violation
	if set := rules.Current(h.Rules); set != nil {
		var err error
		if repaired, err = h.applyRules(ctx, room, r, set); err != nil {
			return nil, err
		}
	}
	release, err := h.admit(ctx, room, r)
	if err != nil {
		return nil, err
	}
	a, err := h.Ask(ctx, room, r)
	if errors.Is(err, request.ErrDamaged) {
		a, err = h.salvageAndRetry(ctx, room, r, err)
	}
	release(a != nil || ctx.Err() == nil)
	if err == nil {
		listRepairs(ctx, repaired, a)
	}
	return a, err
}

// sendIfValid sends a request, unless building it failed with err. After an error the answer is empty.
func (h Host) sendIfValid(ctx context.Context, room string, r *request.Request, err error) (*request.Answer, error) {
	var a *request.Answer
	if err == nil {
		a, err = h.send(ctx, room, r)
	}
	if err != nil {
		return new(request.Answer), err
	}
	return a, nil
}

// Document reads a document.
func (h Host) Document(ctx context.Context, room string, keys []string) (*document.Snapshot, error) {
	a, err := h.sendIfValid(ctx, room, request.NewRead(keys), nil)
	return a.Snapshot, err
}

// Write changes a document.
func (h Host) Write(ctx context.Context, room string, w request.Write) (timestamp int64, err error) {
	if err := h.reserveWrite(ctx, w.Patches); err != nil {
		return 0, err
	}
	r, err := request.NewWrite(w, h.Limits)
	a, err := h.sendIfValid(ctx, room, r, err)
	if to, ok := ctx.Value(missingKey{}).(*meta.Positions); ok {
		*to = a.Missing
	}
	return a.Info.Timestamp, err
}

// Say broadcasts an event.
func (h Host) Say(ctx context.Context, room string, event json.RawMessage) error {
	r, err := request.NewSay(event)
	_, err = h.sendIfValid(ctx, room, r, err)
	return err
}

// Create creates a room.
func (h Host) Create(ctx context.Context, room string, s *document.Snapshot) (meta.Info, error) {
	if err := reserveText(ctx, s); err != nil {
		return meta.Info{}, err
	}
	r, err := request.NewCreate(s)
	a, err := h.sendIfValid(ctx, room, r, err)
	return a.Info, err
}

// Delete deletes a room.
func (h Host) Delete(ctx context.Context, room string, closedFor time.Duration) error {
	if _, err := h.send(ctx, room, request.NewDelete(closedFor)); err != nil {
		return err
	}
	return h.dropFiles(ctx, room)
}

// CreateGuarded is Create with a guard.
func (h Host) CreateGuarded(ctx context.Context, room string, s *document.Snapshot, g request.Guard) (meta.Info, error) {
	if err := reserveText(ctx, s); err != nil {
		return meta.Info{}, err
	}
	r, err := request.NewGuardedCreate(s, g)
	if err != nil {
		return meta.Info{}, err
	}
	return request.InfoOf(h.send(ctx, room, r))
}

// DeleteGuarded is Delete with a guard.
func (h Host) DeleteGuarded(ctx context.Context, room string, closedFor time.Duration, g request.Guard) error {
	if _, err := h.send(ctx, room, request.NewGuardedDelete(closedFor, g)); err != nil {
		return err
	}
	return h.dropFiles(ctx, room)
}

// Restore puts a room back to an earlier document.
func (h Host) Restore(ctx context.Context, room string, to request.Restore) (meta.Restored, error) {
	if err := ReserveRestore(ctx, 0, to); err != nil {
		return meta.Restored{}, err
	}
	r, err := request.NewRestore(to)
	if err != nil {
		return meta.Restored{}, err
	}
	done, _, err := h.Replace(ctx, room, r)
	return done, err
}

// Replace sends a restore or a revert. skipped is [request.Answer.Skipped].
func (h Host) Replace(ctx context.Context, room string, r *request.Request) (done meta.Restored, skipped []string, err error) {
	a, err := h.sendIfValid(ctx, room, r, nil)
	if err == nil {
		done, err = a.Outcome()
	}
	return done, a.Skipped, err
}

// Recall returns the outcome of the restore or revert that had a key, or nil if the room remembers none.
func (h Host) Recall(ctx context.Context, room, key, body string) (*meta.Restored, error) {
	a, err := h.sendIfValid(ctx, room, request.NewRecall(key, body), nil)
	if errors.Is(err, request.ErrNoRoom) {
		return nil, nil
	}
	return a.Restored, err
}

// Export reads all that is stored for a room.
func (h Host) Export(ctx context.Context, room string) (*document.Snapshot, error) {
	a, err := h.send(ctx, room, &request.Request{Kind: request.AskRead, Whole: true})
	if err != nil {
		return nil, err
	}
	return a.Snapshot.WithBans(a.Snapshot.Bans()), nil
}

// The rest is about the arguments of methods that the drivers carry out in different ways.

// ListLimit returns the number of rooms that the Limit of a room.ListOptions stands for.
func ListLimit(limit int) int { return cmp.Or(max(0, limit), 100) }

// PermissionChange returns the change to a grant that sets a permission. In a change, an empty
// field keeps its value.
func PermissionChange(p engine.Permission) engine.Grant {
	return engine.Grant{Permission: cmp.Or(p, engine.ReadOnly), Role: engine.SameRole}
}

// RoleChange returns the change to a grant that sets a role.
func RoleChange(role string) engine.Grant { return engine.Grant{Role: naming.RoleOf(role)} }

// MetadataChange returns the change to a grant that replaces or clears the metadata.
func MetadataChange(metadata json.RawMessage) engine.Grant {
	return engine.Grant{Metadata: append(json.RawMessage{}, metadata...), Role: engine.SameRole}
}

// Kick returns what a disconnected session's socket is closed with.
func Kick(c wire.Close) wire.Close {
	c.Code = cmp.Or(c.Code, wire.CodeNormal)
	return c
}

// ErrNoSession means that the session is not in the room.
var ErrNoSession = errors.New("no such session")

// NoSession returns [ErrNoSession] for a session.
func NoSession(id string) error { return fmt.Errorf("%w: %s", ErrNoSession, id) }

// Erase asks a room to erase itself, and describes it afterwards.
func (h Host) Erase(ctx context.Context, room string, closedFor time.Duration, g request.Guard) (meta.Info, error) {
	r := request.NewGuardedDelete(closedFor, g)
	r.Kind = request.AskErase
	info, err := request.InfoOf(h.send(ctx, room, r))
	if errors.Is(err, request.ErrNoRoom) && h.Files != nil && g.If == nil {
		if err = h.createForFiles(ctx, room); err == nil {
			info, err = request.InfoOf(h.send(ctx, room, r))
		} else if errors.Is(err, ErrGone) { // only the files are left
			err = nil
		}
	}
	if err != nil {
		return info, err
	}
	return info, h.dropFiles(ctx, room)
}
