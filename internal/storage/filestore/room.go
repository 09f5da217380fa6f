package filestore

import (
	"context"
	"crypto/sha256"
	"encoding/base32"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"
)

const (
	// PieceSize is the size of every piece of a file but the last, and so the memory that a transfer holds.
	PieceSize = 512 << 10
	// MaxSize keeps a file's record, which has a checksum for each piece, smaller than a piece.
	MaxSize = 16 << 30
	// MaxFiles bounds a room's files, since counting and pruning them lists them all.
	MaxFiles = 10_000

	maxID = 128
)

// The parts of keys.
const (
	rootPrefix   = "files/"
	records      = "ids/"
	pieces       = "pieces/"
	reservations = "uploads/"
	unused       = "unused/"
	afterAll     = "z" // sorts after the other kinds
)

// base32hex keeps the order of ids, and keeps apart ids that differ only in case.
var base32hex = base32.NewEncoding("0123456789abcdefghijklmnopqrstuv").WithPadding(base32.NoPadding)

// Info describes a file.
type Info struct {
	ID      string    `json:"id"`
	Size    int64     `json:"size"`
	Type    string    `json:"type"`
	SHA256  string    `json:"sha256"`
	Created time.Time `json:"created,omitzero"`
}

// owner is the content of a reservation. The id is bytes, since it need not be UTF-8.
type owner struct {
	Room []byte `json:"room"`
}

// record makes an upload's pieces a file.
type record struct {
	Info
	owner
	Upload string   `json:"upload"`
	CRCs   []uint32 `json:"crcs"`
}

// CheckID returns [ErrBadID] unless a file can have the id. Valid ids need no escaping in a URL, a path or JSON.
func CheckID(id string) error {
	if id == "" || len(id) > maxID || id[0] == '.' || strings.ContainsFunc(id, notInID) {
		return ErrBadID
	}
	return nil
}

func notInID(c rune) bool {
	return !('a' <= c && c <= 'z' || 'A' <= c && c <= 'Z' || '0' <= c && c <= '9' || c == '.' || c == '-' || c == '_')
}

// Room is the files of one room; see [Store.Room].
type Room struct {
	ID      string
	Erased  int64
	objects *limited
	cache   *Cache // may be nil
}

func roomPrefix(id string) string { return fmt.Sprintf("%s%x/", rootPrefix, sha256.Sum256([]byte(id))) }

func (r Room) prefix() string { return fmt.Sprintf("%s%d/", roomPrefix(r.ID), r.Erased) }

// Cursor is the room's place in [Store.Rooms].
func (r Room) Cursor() string { return strings.TrimSuffix(r.prefix()[len(rootPrefix):], "/") }

func (r Room) recordKey(id string) string {
	return r.prefix() + records + base32hex.EncodeToString([]byte(id))
}

func (r Room) pieceKey(upload string, n int) string {
	return fmt.Sprintf("%s%s%s-%d", r.prefix(), pieces, upload, n)
}

func damaged(key, what string) error { return fmt.Errorf("%w: %s %s", ErrDamaged, key, what) }

func (r Room) record(ctx context.Context, id string) (record, error) {
	if err := CheckID(id); err != nil {
		return record{}, err
	}
	key := r.recordKey(id)
	body, err := r.cache.get(ctx, key, true, func(ctx context.Context) ([]byte, error) { return r.objects.Get(ctx, key) })
	if errors.Is(err, fs.ErrNotExist) {
		return record{}, ErrNoFile
	}
	if err != nil {
		return record{}, err
	}
	var rec record
	err = json.Unmarshal(body, &rec)
	whole := int64(len(rec.CRCs)) == (rec.Size+PieceSize-1)/PieceSize
	if err != nil || rec.ID != id || !whole || !uploadName.MatchString(rec.Upload) {
		return record{}, damaged(key, "is not the record of "+id)
	}
	return rec, nil
}

// Stat describes a file.
func (r Room) Stat(ctx context.Context, id string) (Info, error) {
	rec, err := r.record(ctx, id)
	return rec.Info, err
}

// IDs returns the ids of all files, in bytewise order.
func (r Room) IDs(ctx context.Context) (ids []string, err error) {
	prefix := r.prefix() + records
	keys, err := r.objects.all(ctx, prefix)
	for _, key := range keys {
		if id, err := base32hex.DecodeString(key[len(prefix):]); err == nil && CheckID(string(id)) == nil {
			ids = append(ids, string(id))
		}
	}
	return ids, err
}

// Describe describes those of the files that still exist. Of a file whose record is damaged, it gives only the id.
func (r Room) Describe(ctx context.Context, ids []string) ([]Info, error) {
	list, err := r.records(ctx, ids)
	infos := make([]Info, len(list))
	for i, rec := range list {
		infos[i] = rec.Info
	}
	return infos, err
}

// All describes all files.
func (r Room) All(ctx context.Context) ([]Info, error) {
	ids, err := r.IDs(ctx)
	if err != nil {
		return nil, err
	}
	return r.Describe(ctx, ids)
}

func (r Room) records(ctx context.Context, ids []string) ([]record, error) {
	list := make([]record, len(ids))
	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(maxConcurrentReads)
	for i, id := range ids {
		g.Go(func() (err error) {
			list[i], err = r.record(ctx, id)
			if errors.Is(err, ErrDamaged) {
				list[i].ID = id
			} else if !errors.Is(err, ErrNoFile) {
				return err
			}
			return nil
		})
	}
	if err := g.Wait(); err != nil {
		return nil, err
	}
	return slices.DeleteFunc(list, func(rec record) bool { return rec.ID == "" }), nil
}

// Remove deletes a file. If its record is damaged, its pieces stay until [Room.RemoveUnused] finds them.
func (r Room) Remove(ctx context.Context, id string) error {
	rec, err := r.record(ctx, id)
	if err != nil && !errors.Is(err, ErrDamaged) {
		return err
	}
	if err := r.objects.remove(ctx, []string{r.recordKey(id)}); err != nil || rec.Upload == "" {
		return err
	}
	return r.removeUpload(ctx, rec.Upload)
}

// removeUpload deletes the reservation last, because [Room.RemoveUnused] finds leftover pieces by it.
func (r Room) removeUpload(ctx context.Context, name string) error {
	return r.objects.removeUnder(ctx, r.prefix()+pieces+name+"-", r.prefix()+unused+name+"-", r.prefix()+reservations+name+"-")
}

// Clear deletes all files. An upload in progress then finds its reservation gone, and fails.
func (r Room) Clear(ctx context.Context) error {
	return r.objects.removeUnder(ctx, r.prefix()+records, r.prefix())
}
