package filestore

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"io/fs"
	"path"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/weftsync/weft/internal/flow"
	"github.com/weftsync/weft/internal/text/shorttext"
)

// maxUploadDuration bounds an upload, so that [Room.RemoveUnused] can tell when one was abandoned.
const maxUploadDuration = 12 * time.Hour

// uploadName matches the name of an upload: when it began, in Unix seconds, and a random part.
var uploadName = regexp.MustCompile(`^\d+\.[a-z0-9]+$`)

// Limits bound uploads, in bytes. Zero means no limit.
type Limits struct {
	File int64
	Room int64
}

func (l Limits) checkFile(size int64) error {
	if limit := cmp.Or(l.File, MaxSize); size > limit {
		return fmt.Errorf("%w: the limit is %s", ErrTooLarge, shorttext.Bytes(limit))
	}
	return nil
}

// Upload is a file on its way into a room.
type Upload struct {
	ID   string
	Body io.Reader
	Size int64 // negative if it is not known
	// SHA256, if set, is what the bytes must hash to.
	SHA256 string
	Limits Limits
	// Pace, if set, waits until a piece of this size may be handled.
	Pace func(ctx context.Context, bytes int) error
	// Confirm, if set, is called when all bytes are stored. An error discards them.
	Confirm func(context.Context) error
}

// Put stores a file durably. If the id is in use, it only compares the bytes.
func (r Room) Put(ctx context.Context, u Upload) (_ Info, created bool, err error) {
	ctx, cancel := context.WithTimeout(ctx, maxUploadDuration)
	defer cancel()
	if err := u.Limits.checkFile(u.Size); err != nil {
		return Info{}, false, err
	}
	switch held, err := r.Stat(ctx, u.ID); {
	case err == nil:
		return held, false, u.compare(ctx, held)
	case !errors.Is(err, ErrNoFile):
		return Info{}, false, err
	}

	name := fmt.Sprintf("%d.%s", time.Now().Unix(), strings.ToLower(rand.Text()))
	discard := func() { _ = r.removeUpload(context.WithoutCancel(ctx), name) } // or Prune does
	rec, err := r.write(ctx, name, u)
	if err != nil {
		discard()
		return Info{}, false, err
	}
	body, _ := json.Marshal(rec) // encoding these types cannot fail
	err = r.objects.Create(ctx, r.recordKey(u.ID), body)
	if !errors.Is(err, fs.ErrExist) { // after an error the record may exist, so the pieces must stay
		return rec.Info, err == nil, err
	}
	winner, err := r.record(context.WithoutCancel(ctx), u.ID)
	if err != nil {
		return Info{}, false, err
	}
	if winner.Upload == name { // the backend has repeated the request
		return rec.Info, true, nil
	}
	discard()
	if winner.SHA256 != rec.SHA256 {
		return Info{}, false, ErrDiffers
	}
	return winner.Info, false, nil
}

// Fits returns the error that an upload of this size would now get before any of its bytes are read.
func (r Room) Fits(ctx context.Context, id string, size int64, l Limits) error {
	if err := l.checkFile(size); err != nil {
		return err
	}
	held, err := r.Stat(ctx, id)
	switch {
	case errors.Is(err, ErrNoFile):
		return r.checkTotal(ctx, l, "", size)
	case err == nil && held.Size != size:
		return ErrDiffers
	}
	return err
}

// write stores all of an upload but its record, which it returns.
func (r Room) write(ctx context.Context, name string, u Upload) (rec record, err error) {
	rec = record{owner: owner{[]byte(r.ID)}, Upload: name}
	reservation, err := r.reserve(ctx, name, max(u.Size, 0), u.Limits)
	if err != nil {
		return rec, err
	}
	rec.Info, err = u.read(ctx, func(piece []byte) error {
		key := r.pieceKey(name, len(rec.CRCs))
		rec.CRCs = append(rec.CRCs, crc32.ChecksumIEEE(piece))
		return r.objects.Create(ctx, key, piece)
	})
	if err == nil && u.Size < 0 && rec.Size > 0 {
		_, err = r.reserve(ctx, name, rec.Size, u.Limits)
	}
	if err == nil && u.Confirm != nil {
		err = u.Confirm(ctx)
	}
	if err != nil {
		return rec, err
	}
	if _, err = r.objects.Get(ctx, reservation); errors.Is(err, fs.ErrNotExist) {
		err = fmt.Errorf("%w: the room's files were removed meanwhile", ErrIncomplete)
	}
	return rec, err
}

// reserve counts an upload towards the room's total. It writes before it counts, so two nodes cannot both take the last space.
func (r Room) reserve(ctx context.Context, name string, size int64, l Limits) (key string, err error) {
	job := flow.Job{Key: r.ID}
	if err := r.objects.reserving.Acquire(ctx, job); err != nil {
		return "", err
	}
	defer r.objects.reserving.Release(job)
	key = fmt.Sprintf("%s%s%s-%d", r.prefix(), reservations, name, size)
	body, _ := json.Marshal(owner{[]byte(r.ID)}) // encoding bytes cannot fail
	if err := r.objects.Create(ctx, key, body); err != nil {
		return "", err
	}
	if err := r.checkTotal(ctx, l, name, size); err != nil {
		_ = r.objects.remove(ctx, []string{key}) // before the next upload counts it; Put tries again
		return "", err
	}
	return key, nil
}

// reservedAfter returns the size of each upload, finished or not, whose name sorts after a text, by its name.
func (r Room) reservedAfter(ctx context.Context, after string) (map[string]int64, error) {
	prefix := r.prefix() + reservations
	if after != "" {
		after = prefix + after
	}
	keys, err := r.objects.allAfter(ctx, prefix, after)
	sizes := make(map[string]int64, len(keys))
	for _, key := range keys {
		name, size := splitNumber(key)
		sizes[name] += size
	}
	return sizes, err
}

// splitNumber returns the upload's name and the number at the end of a key. A stray key gives 0.
func splitNumber(key string) (name string, number int64) {
	name, digits, _ := strings.Cut(path.Base(key), "-")
	number, _ = strconv.ParseInt(digits, 10, 64)
	return name, number
}

// compare returns [ErrDiffers] unless the upload repeats a file.
func (u Upload) compare(ctx context.Context, held Info) error {
	if u.Size >= 0 && u.Size != held.Size {
		return ErrDiffers
	}
	sent, err := u.read(ctx, func([]byte) error { return nil })
	if err == nil && sent.SHA256 != held.SHA256 {
		return ErrDiffers
	}
	return err
}

// read passes the body to store piece by piece, and describes it.
func (u Upload) read(ctx context.Context, store func(piece []byte) error) (Info, error) {
	info := Info{ID: u.ID, Type: unknownType}
	sum := sha256.New()
	length := int64(PieceSize)
	if u.Size >= 0 {
		length = min(length, u.Size+1) // the extra byte shows a body that is too long
	}
	buffer := make([]byte, length)
	for more := true; more; {
		piece, err := fill(buffer, u.Body)
		if errors.Is(err, ErrDamaged) { // the body is another file
			return Info{}, err
		}
		if err == nil && u.Pace != nil {
			err = u.Pace(ctx, len(piece))
		}
		if err = cmp.Or(err, ctx.Err()); err != nil {
			return Info{}, fmt.Errorf("%w: %w", ErrIncomplete, err)
		}
		if len(piece) == 0 {
			break
		}
		if info.Size == 0 {
			info.Type = sniff(piece)
		}
		info.Size += int64(len(piece))
		if err := u.Limits.checkFile(info.Size); err != nil {
			return Info{}, err
		}
		sum.Write(piece)
		if err := store(piece); err != nil {
			return Info{}, err
		}
		more = len(piece) == PieceSize
	}
	info.SHA256 = hex.EncodeToString(sum.Sum(nil))
	info.Created = time.Now().UTC()
	switch {
	case u.Size >= 0 && info.Size != u.Size:
		return Info{}, fmt.Errorf("%w: it does not have the announced %d bytes", ErrIncomplete, u.Size)
	case u.SHA256 != "" && info.SHA256 != u.SHA256:
		return Info{}, damaged(u.ID, "does not have its SHA-256")
	}
	return info, nil
}

// fill reads until the buffer is full or the body ends. [io.ReadFull] would report the end like a broken connection.
func fill(buffer []byte, body io.Reader) ([]byte, error) {
	for filled := 0; filled < len(buffer); {
		n, err := body.Read(buffer[filled:])
		filled += n
		if err == io.EOF { // a wrapped EOF is a failure
			return buffer[:filled], nil
		}
		if err != nil {
			return nil, err
		}
	}
	return buffer, nil
}
