package filestore

import (
	"context"
	"errors"
	"hash/crc32"
	"io"
	"io/fs"
	"time"
)

// Open returns a file's bytes, which can be read until ctx ends. No byte of a damaged piece is returned. Open reads the
// first piece, so that most failures come before a response has begun.
func (r Room) Open(ctx context.Context, id string) (io.ReadCloser, Info, error) {
	rec, err := r.record(ctx, id)
	if err != nil {
		return nil, Info{}, err
	}
	file := &reader{ctx: ctx, room: r, record: rec, checked: time.Now()}
	if rec.Size > 0 {
		if err := file.fetch(); err != nil {
			return nil, Info{}, err
		}
	}
	return io.NopCloser(file), rec.Info, nil
}

type reader struct {
	ctx     context.Context
	room    Room
	record  record
	checked time.Time // when the record was last known to exist
	next    int       // the number of the next piece
	rest    []byte    // of the current piece
}

func (r *reader) Read(p []byte) (int, error) {
	if len(r.rest) == 0 {
		if err := r.fetch(); err != nil {
			return 0, err
		}
	}
	n := copy(p, r.rest)
	r.rest = r.rest[n:]
	return n, nil
}

// recheckInterval is how long a download from a cache may continue without checking whether its file was removed.
const recheckInterval = time.Second

func (r *reader) fetch() (err error) {
	r.rest = nil
	if r.next == len(r.record.CRCs) {
		return io.EOF
	}
	if r.room.cache != nil && time.Since(r.checked) >= recheckInterval {
		if err := r.checkExists(r.ctx); err != nil {
			return err
		}
		r.checked = time.Now()
	}
	key := r.room.pieceKey(r.record.Upload, r.next)
	if r.rest, err = r.room.cache.piece(r.ctx, key, func(ctx context.Context) ([]byte, error) { return r.read(ctx, key) }); err == nil {
		r.next++
	}
	return err
}

// checkExists returns [ErrNoFile] if the file was removed, even if another file has its id now.
func (r *reader) checkExists(ctx context.Context) error {
	now, err := r.room.record(ctx, r.record.ID)
	if err == nil && now.Upload != r.record.Upload {
		return ErrNoFile
	}
	return err
}

// read reads the next piece from the backend, and checks it.
func (r *reader) read(ctx context.Context, key string) ([]byte, error) {
	piece, err := r.room.objects.Get(ctx, key)
	size := min(PieceSize, r.record.Size-int64(r.next)*PieceSize)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		if err := r.checkExists(ctx); err != nil { // the file may just have been removed
			return nil, err
		}
		return nil, damaged(key, "is missing")
	case err != nil:
		return nil, err
	case int64(len(piece)) != size || crc32.ChecksumIEEE(piece) != r.record.CRCs[r.next]:
		return nil, damaged(key, "is cut short or its checksum is wrong")
	}
	return piece, nil
}

// Source is a room's files, here or on a server.
type Source interface {
	Open(ctx context.Context, id string) (io.ReadCloser, Info, error)
}

// Target takes a room's files, here or on a server.
type Target interface {
	Put(ctx context.Context, u Upload) (_ Info, created bool, err error)
}

// Verify reads a whole file, and compares it with its SHA-256.
func Verify(ctx context.Context, from Source, id string) (Info, error) {
	body, info, err := from.Open(ctx, id)
	if err != nil {
		return Info{}, err
	}
	defer body.Close()
	_, err = Upload{ID: id, Body: body, Size: info.Size, SHA256: info.SHA256}.read(ctx, func([]byte) error { return nil })
	return info, err
}

// Copy copies a file, whatever its size.
func Copy(ctx context.Context, from Source, to Target, id string) (Info, error) {
	body, info, err := from.Open(ctx, id)
	if err != nil {
		return Info{}, err
	}
	defer body.Close()
	_, _, err = to.Put(ctx, Upload{ID: id, Body: body, Size: info.Size, SHA256: info.SHA256})
	return info, err
}
