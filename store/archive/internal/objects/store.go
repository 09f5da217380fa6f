// Package objects reads and writes an archive's objects by key, and knows nothing about rooms.
//
// [Store] wraps a backend, and adds the key and the location to every error. It also reads and writes the two objects
// that describe the whole archive: the lease record and the metadata. Mutable objects are replaced by compare-and-swap,
// which callers repeat with [Retry].
package objects

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"

	"golang.org/x/sync/errgroup"

	"github.com/weftsync/weft/room"
	"github.com/weftsync/weft/store/archive/internal/format"
)

// Backend mirrors archive.Backend, which documents the contract.
type Backend interface {
	Get(ctx context.Context, key string, limit int64) ([]byte, format.Tag, error)
	Put(ctx context.Context, key string, body []byte, was format.Tag) (format.Tag, error)
	List(ctx context.Context, prefix, after string, limit int) ([]string, error)
	Delete(ctx context.Context, key string) error
}

// Package archive exports and documents these errors.
var (
	ErrNotFound = errors.New("the object does not exist")
	ErrConflict = errors.New("the object was changed by someone else")
	ErrUnfit    = errors.New("the archive cannot be used")
)

// ErrUnreadable is wrapped by an error of [Backend.Get] if the store itself has found the object damaged. Get also
// returns the object's tag, if the object can be replaced.
var ErrUnreadable = errors.New("the store cannot read it")

// BlockedError is an error of [Backend.Put]: damage in the store keeps it from taking the object.
type BlockedError struct {
	Why error
	// Unblock removes that damage. It blocks every user of the store, so only an operator's repair calls it.
	Unblock func(context.Context) error
}

func (b *BlockedError) Error() string { return b.Why.Error() }

const (
	// MaxAttempts bounds how often a call starts again because another writer has changed an object.
	MaxAttempts = 32
	// ListLimit is how many keys one request lists.
	ListLimit = 1000
	// MaxConcurrentRequests bounds the parallel requests of a call that makes many small requests.
	MaxConcurrentRequests = 32
)

// Store is one archive's location. It is safe for concurrent use.
type Store struct {
	Backend  Backend
	Location string // names the archive in errors
	Log      *slog.Logger
	ID       string // the id that the lease record must have; empty accepts any id

	faults faults
}

// View returns a store for the same archive behind another backend.
func (st *Store) View(b Backend) *Store {
	return &Store{Backend: b, Location: st.Location, Log: st.Log, ID: st.ID}
}

// Retry calls do again while it fails with [ErrConflict], up to [MaxAttempts] calls in all.
func Retry(do func() error) (err error) {
	for range MaxAttempts {
		if err = do(); !errors.Is(err, ErrConflict) {
			break
		}
	}
	return err
}

// Get returns an object and its tag. An object of more than limit bytes counts as damaged, as does [ErrUnreadable].
func (st *Store) Get(ctx context.Context, key string, limit int64) ([]byte, format.Tag, error) {
	if err := ctx.Err(); err != nil {
		return nil, "", err
	}
	body, tag, err := st.Backend.Get(ctx, key, limit)
	if errors.Is(err, format.ErrTooLarge) {
		return nil, "", st.Damaged(key, format.ErrTooLarge)
	}
	if errors.Is(err, ErrUnreadable) {
		return nil, tag, st.Damaged(key, err)
	}
	return body, tag, st.Failed("read", key, err)
}

// Put stores an object if its tag is still was. An empty was requires that the object does not exist.
func (st *Store) Put(ctx context.Context, key string, body []byte, was format.Tag) (format.Tag, error) {
	if err := ctx.Err(); err != nil {
		return "", err
	}
	tag, err := st.Backend.Put(ctx, key, body, was)
	st.noteWrite(len(body), err)
	return tag, st.Failed("write", key, err)
}

// Tagger is the optional part of a [Backend].
type Tagger interface {
	Tag(ctx context.Context, key string) (format.Tag, error)
}

// PeekTag returns an object's tag without reading its body, or "" if only [Store.Get] can tell.
func (st *Store) PeekTag(ctx context.Context, key string) format.Tag {
	if b, ok := st.Backend.(Tagger); ok {
		if tag, err := b.Tag(ctx, key); err == nil {
			return tag
		}
	}
	return ""
}

// PutCompressed compresses content for [Store.Put]. It refuses more than limit bytes, which readers would reject.
func (st *Store) PutCompressed(ctx context.Context, key string, content []byte, limit int64, was format.Tag) (format.Tag, error) {
	body, size, err := format.Fast.Compress(bytes.NewReader(content))
	if err != nil {
		return "", err
	}
	if max(size, int64(len(body))) > limit {
		return "", st.Failed("write", key, format.ErrTooLarge)
	}
	return st.Put(ctx, key, body, was)
}

// Remove deletes objects in parallel.
func (st *Store) Remove(ctx context.Context, keys []string) error {
	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(MaxConcurrentRequests)
	for _, key := range keys {
		g.Go(func() error { return st.Failed("delete", key, st.Backend.Delete(ctx, key)) })
	}
	return g.Wait()
}

// List returns up to limit keys that have a prefix and sort after the given key.
func (st *Store) List(ctx context.Context, prefix, after string, limit int) ([]string, error) {
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	keys, err := st.Backend.List(ctx, prefix, after, limit)
	return keys, st.Failed("list", prefix, err)
}

// EachListing calls do with all keys that have a prefix, some at a time, and stops at the first error.
func (st *Store) EachListing(ctx context.Context, prefix string, do func(keys []string) error) error {
	for after := ""; ; {
		keys, err := st.List(ctx, prefix, after, ListLimit)
		if err != nil || len(keys) == 0 {
			return err
		}
		after = keys[len(keys)-1]
		if err := do(keys); err != nil || len(keys) < ListLimit {
			return err
		}
	}
}

// EachKey is [Store.EachListing] with one call for each key.
func (st *Store) EachKey(ctx context.Context, prefix string, do func(key string) error) error {
	return st.EachListing(ctx, prefix, func(keys []string) error {
		for _, key := range keys {
			if err := do(key); err != nil {
				return err
			}
		}
		return nil
	})
}

// Failed adds the operation, the key and the location to err. It returns nil if err is nil.
func (st *Store) Failed(verb, key string, err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("cannot %s %s in %s: %w", verb, key, st.Location, err)
}

// Unfit returns an error that wraps [ErrUnfit]. The message should tell the operator how to proceed.
func Unfit(message string, args ...any) error {
	return fmt.Errorf("%w: %s", ErrUnfit, fmt.Sprintf(message, args...))
}

// DamageError reports an object that is corrupt, or missing although it should exist.
type DamageError struct {
	Key, location string
	Why           error
}

func (d *DamageError) Error() string {
	return fmt.Sprintf("%s in %s is damaged: %v; run `weft archive repair`", d.Key, d.location, d.Why)
}

func (d *DamageError) Unwrap() []error { return []error{room.ErrDamaged, room.ErrBadSnapshot, d.Why} }

// Damaged returns a [DamageError]. why must not quote the object, because errors reach logs.
func (st *Store) Damaged(key string, why error) error { return &DamageError{key, st.Location, why} }

// IsDamage distinguishes damage, which is permanent, from a failed request, which may be retried.
func IsDamage(err error) bool { return errors.Is(err, room.ErrDamaged) }

// IgnoreDamage returns nil if err reports damage, and otherwise err.
func IgnoreDamage(err error) error {
	if IsDamage(err) {
		return nil
	}
	return err
}

// ReadLeaseRecord returns the lease record. It fails unless the location still holds this archive, complete.
func (st *Store) ReadLeaseRecord(ctx context.Context) (format.LeaseRecord, format.Tag, error) {
	rec, tag, err := st.ReadAnyLeaseRecord(ctx)
	switch {
	case errors.Is(err, ErrNotFound):
		err = Unfit("%s has no marker: check the location, or run `weft archive init` if this is a new archive; if it has rooms, put back the object %q from a backup", st.Location, format.LeaseRecordKey)
	case err != nil:
	case st.ID != "" && rec.ID != st.ID:
		err = Unfit("%s was the archive with id %s, and is now the one with id %s: put the first one back", st.Location, st.ID, rec.ID)
	case rec.Unfinished:
		err = Unfit("%s is a copy that is not finished, so rooms may be missing: run `weft archive copy` again", st.Location)
	}
	return rec, tag, err
}

// CheckPresent fails if the archive itself is gone. Call it before concluding that an object does not exist, so that an
// unmounted or replaced location is not mistaken for an empty archive.
func (st *Store) CheckPresent(ctx context.Context) error {
	_, _, err := st.ReadLeaseRecord(ctx)
	return err
}

// ReadAnyLeaseRecord returns the lease record even if it belongs to another archive or to an unfinished copy.
func (st *Store) ReadAnyLeaseRecord(ctx context.Context) (rec format.LeaseRecord, tag format.Tag, err error) {
	body, tag, err := st.Get(ctx, format.LeaseRecordKey, format.MaxLeaseRecord)
	if d, ok := errors.AsType[*DamageError](err); ok && errors.Is(err, ErrUnreadable) {
		return rec, "", st.Failed("read", d.Key, d.Why) // no room is damaged, and no repair can start
	} else if err != nil && !ok {
		return rec, "", err
	}
	switch err := json.Unmarshal(body, &rec); {
	case rec.Format > format.Version:
		return rec, "", Unfit("%s has format %d, and this build knows only format %d: use a later release of Weft", st.Location, rec.Format, format.Version)
	case err != nil || rec.ID == "" || rec.Format < 1:
		return rec, "", Unfit("the object %q in %s is not an archive's marker: check the location, or restore that object from a copy", format.LeaseRecordKey, st.Location)
	}
	return rec, tag, nil
}

// PutLeaseRecord replaces the lease record that has the tag was.
func (st *Store) PutLeaseRecord(ctx context.Context, rec format.LeaseRecord, was format.Tag) error {
	rec.Write = format.RandomName()
	body, _ := json.Marshal(rec) // encoding strings and numbers cannot fail
	_, err := st.Put(ctx, format.LeaseRecordKey, append(body, '\n'), was)
	return err
}

// CheckConditionalWrites fails with [ErrUnfit] if compare-and-swap does not work on the backend.
func (st *Store) CheckConditionalWrites(ctx context.Context) error {
	err := st.tryConditionalWrites(ctx)
	if errors.Is(err, ErrConflict) { // a backend that repeats a request may conflict with itself
		err = st.tryConditionalWrites(ctx)
	}
	if errors.Is(err, ErrConflict) {
		return Unfit("%s refuses conditional writes whose condition holds: use a store that supports If-Match and If-None-Match", st.Location)
	}
	return err
}

// tryConditionalWrites writes a scratch object with true and false conditions; only the former may succeed.
func (st *Store) tryConditionalWrites(ctx context.Context) error {
	key := format.SelfTestPrefix + format.RandomName()
	write := func(was format.Tag) (format.Tag, error) { return st.Put(ctx, key, []byte(format.RandomName()), was) }
	refused := func(was format.Tag, condition string) error {
		_, err := write(was)
		if err == nil {
			return Unfit("%s ignores conditional writes (%s), so a stale node could overwrite newer documents: "+
				"use a store that honours them, such as Amazon S3, Postgres or a folder", st.Location, condition)
		}
		if errors.Is(err, ErrConflict) {
			return nil
		}
		return err
	}
	first, err := write("")
	if err != nil {
		return err
	}
	if err = refused("", "If-None-Match"); err == nil {
		if _, err = write(first); err == nil {
			err = refused(first, "If-Match")
		}
	}
	return cmp.Or(err, st.Remove(ctx, []string{key}))
}

// Overlay returns a view whose writes stay in memory, where its reads find them. It deletes nothing, and lists only
// what is stored.
func (st *Store) Overlay() *Store {
	return st.View(&overlay{Backend: st.Backend, written: map[string]overlaid{}})
}

type overlay struct {
	Backend
	mu      sync.Mutex
	written map[string]overlaid
}

type overlaid struct {
	body []byte
	tag  format.Tag
}

func (o *overlay) Get(ctx context.Context, key string, limit int64) ([]byte, format.Tag, error) {
	o.mu.Lock()
	object, found := o.written[key]
	o.mu.Unlock()
	if !found {
		return o.Backend.Get(ctx, key, limit)
	}
	return object.body, object.tag, nil
}

func (o *overlay) Put(_ context.Context, key string, body []byte, _ format.Tag) (format.Tag, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.written[key] = overlaid{slices.Clone(body), format.Tag(format.RandomName())}
	return o.written[key].tag, nil
}

func (*overlay) Delete(context.Context, string) error { return nil }
