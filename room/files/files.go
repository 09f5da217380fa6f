// Package files keeps the files of rooms, such as a board's images. A file is bytes under an id that its uploader
// chooses, and it never changes.
//
// Files are stored where their room is: in a store.File, a store.Memory or an archive. A [Service] is for backends.
// wsconn.Server.ServeFile serves its files to pages, within the room's bans and grants, and
// roomhttp.Config.Files adds files to the API. Deleting and erasing a room deal with its files even without a Service.
package files

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"golang.org/x/time/rate"

	"github.com/weftsync/weft/internal/driver"
	"github.com/weftsync/weft/internal/engine/meta"
	"github.com/weftsync/weft/internal/flow"
	"github.com/weftsync/weft/internal/storage/filestore"
	"github.com/weftsync/weft/room"
)

// Reasons for refusing a call. Besides these and the errors of a [room.Host], a call may fail with [room.ErrDeleted],
// [room.ErrNoMemory] and [room.ErrNoSpace].
var (
	ErrBadID      = filestore.ErrBadID      // the id is not 1 to 128 of A-Z a-z 0-9 . _ -, or begins with a dot
	ErrNoFile     = filestore.ErrNoFile     // the room has no such file
	ErrDiffers    = filestore.ErrDiffers    // the id is in use for other bytes
	ErrTooLarge   = filestore.ErrTooLarge   // the file exceeds Config.MaxFileBytes
	ErrRoomFull   = filestore.ErrRoomFull   // the room would exceed Config.MaxRoomBytes, or 10,000 files
	ErrIncomplete = filestore.ErrIncomplete // the bytes could not be read to their end; nothing is stored
	ErrDamaged    = filestore.ErrDamaged    // a stored part of the file is missing or wrong
)

// Info describes a file. Its fields are:
//
//	ID      string
//	Size    int64
//	Type    string    // the media type that its bytes show; application/octet-stream unless it is a known image, sound, video or PDF
//	SHA256  string    // in hexadecimal
//	Created time.Time // when this storage got the file
type Info = filestore.Info

// Config configures a [Service]. Only Host is required.
type Config struct {
	// Host is a [room.Manager] with one of Weft's storages, or a cluster's node with an archive.
	Host room.Host
	// MaxFileBytes limits a file. Default 64 MiB; at most 16 GiB.
	MaxFileBytes int64
	// MaxRoomBytes limits all files of a room together. Default 2 GiB.
	MaxRoomBytes int64
	// MaxUploadsPerMinute limits the uploads of each user's pages to this service. Default 600.
	MaxUploadsPerMinute int
	// UploadBytesPerSecond is the speed that all uploads share, so that they leave the processors and the disk to the
	// rooms. Uploads share it fairly. Default 16 MiB.
	UploadBytesPerSecond int
	// Registerer gets the metrics, weft_file_…; nil means none.
	Registerer prometheus.Registerer
}

// Service gives access to the files of a host's rooms, which need not exist yet. It is safe for concurrent use, and has
// nothing to close.
//
// Each transfer counts 512 KiB of the host's memory, and none begins while memory is short or transfers have half of it.
// Up to an eighth keeps what was lately read from a bucket or a database.
type Service struct {
	servesPages
	host      driver.Host
	limits    filestore.Limits
	uploads   uploadCounts
	speed     *rate.Limiter
	waiting   atomic.Int64 // the uploads that wait for the rate limiter
	transfers atomic.Int64
	copying   *flow.Semaphore
	cache     *filestore.Cache // nil if the files are on this machine
	metrics   metrics
}

// New returns a service. An invalid config gives a [room.ConfigError].
func New(c Config) (*Service, error) {
	var host driver.Host
	if c.Host != nil {
		host = c.Host.Driver()
	}
	invalid := func(field, problem string) error {
		return &room.ConfigError{Field: "files.Config." + field, Problem: errors.New(problem)}
	}
	switch {
	case host.Files == nil:
		return nil, invalid("Host", "has no place for files: its storage must be a store.File, a store.Memory or an archive, and in a cluster an archive")
	case c.MaxFileBytes < 0 || c.MaxFileBytes > filestore.MaxSize:
		return nil, invalid("MaxFileBytes", "is negative or above 16 GiB")
	case c.MaxRoomBytes < 0:
		return nil, invalid("MaxRoomBytes", "is negative")
	case c.UploadBytesPerSecond < 0:
		return nil, invalid("UploadBytesPerSecond", "is negative")
	case c.MaxUploadsPerMinute < 0:
		return nil, invalid("MaxUploadsPerMinute", "is negative")
	}
	s := &Service{host: host, copying: flow.NewSemaphore(maxCopiesPerNode), cache: cacheFor(host)}
	s.servesPages = s.accessOf
	s.limits = filestore.Limits{File: cmp.Or(c.MaxFileBytes, 64<<20), Room: cmp.Or(c.MaxRoomBytes, 2<<30)}
	s.speed = rate.NewLimiter(rate.Limit(cmp.Or(c.UploadBytesPerSecond, 16<<20)), filestore.PieceSize)
	s.uploads.maxPerMinute = cmp.Or(c.MaxUploadsPerMinute, 600)
	if err := s.metrics.register(c.Registerer); err != nil {
		return nil, fmt.Errorf("files: %w", err)
	}
	return s, nil
}

// cacheFor returns the cache of a host's files. A data folder and the memory store need none.
func cacheFor(host driver.Host) *filestore.Cache {
	if host.Files.Local {
		return nil
	}
	memory := host.Env.Memory
	return &filestore.Cache{
		Size: int(min(cmp.Or(memory.Limit()/8, 64<<20), 1<<30)),
		Reserve: func(bytes int) bool {
			if !memory.Spares(bytes) {
				return false
			}
			memory.Keep(download.memory, bytes)
			return true
		},
		Release: func(bytes int) { memory.Keep(download.memory, -bytes) },
	}
}

// permit returns an error unless a caller may do what it wants in a room.
type permit func(driver.Standing) error

func always(driver.Standing) error { return nil }

func unlessDeleted(s driver.Standing) error {
	if s.Deleted > meta.Clock(time.Now()) {
		return room.ErrDeleted
	}
	return nil
}

// filesOf returns a room's files, if the caller is permitted.
func (s *Service) filesOf(ctx context.Context, id string, may permit) (filestore.Room, error) {
	ctx, cancel := context.WithTimeout(ctx, driver.RequestTimeLimit)
	defer cancel()
	standing, err := s.host.Standing(ctx, id)
	if err != nil {
		return filestore.Room{}, err
	}
	return s.host.Files.Room(id, standing.Erased), may(standing)
}

// Put stores a file, and returns once it is durable. size is the length of body, or negative if that is not known.
// created is false if the room had these bytes under this id already. A deleted room takes no file while it refuses clients.
func (s *Service) Put(ctx context.Context, room, id string, body io.Reader, size int64) (_ Info, created bool, err error) {
	return s.put(ctx, room, filestore.Upload{ID: id, Body: body, Size: size}, unlessDeleted)
}

func (s *Service) put(ctx context.Context, id string, u filestore.Upload, may permit) (info Info, created bool, err error) {
	defer func() { s.metrics.count(upload, info.Size, err) }()
	r, err := s.filesOf(ctx, id, may)
	if err != nil {
		return Info{}, false, err
	}
	if !s.host.HasSpace(max(min(u.Size, s.limits.File), 0)) {
		return Info{}, false, room.ErrNoSpace
	}
	if s.tooManyWaiting() {
		return Info{}, false, room.ErrNoMemory
	}
	if err := s.throttle(ctx, filestore.PieceSize); err != nil { // uploads that arrive together begin one after the other
		return Info{}, false, err
	}
	end, err := s.begin(upload)
	if err != nil {
		return Info{}, false, err
	}
	defer end()
	u.Limits = s.limits
	u.Pace = s.throttle
	u.Confirm = func(ctx context.Context) error { return s.confirm(ctx, r, may) }
	info, created, err = r.Put(ctx, u)
	if err == nil { // an erasure may have come between the confirmation and the record
		err = s.confirm(context.WithoutCancel(ctx), r, always)
	}
	if err != nil {
		return Info{}, false, err
	}
	return info, created, nil
}

// confirm checks that a writer is still permitted. If the room was erased meanwhile, it deletes what the erasure has missed.
func (s *Service) confirm(ctx context.Context, r filestore.Room, may permit) error {
	now, err := s.filesOf(ctx, r.ID, may)
	if now.Erased > r.Erased {
		return cmp.Or(s.host.Files.Erase(ctx, r.ID, now.Erased), room.ErrDeleted)
	}
	return err
}

// throttle waits for the upload rate limiter. Most of the cost of a small piece is in making it durable, so it counts
// as larger.
func (s *Service) throttle(ctx context.Context, bytes int) error {
	s.waiting.Add(1)
	defer s.waiting.Add(-1)
	return s.speed.WaitN(ctx, max(bytes, filestore.PieceSize/2))
}

// tooManyWaiting reports whether the waiting uploads hold an eighth of the memory. An upload that waits for its sender
// does not count.
func (s *Service) tooManyWaiting() bool {
	limit := s.host.Env.Memory.Limit()
	return limit > 0 && s.waiting.Load()*filestore.PieceSize >= limit/8
}

// begin counts a transfer until end is called. It never waits, so slow transfers delay no other.
func (s *Service) begin(d direction) (end func(), err error) {
	if !s.host.Env.Memory.Fits(filestore.PieceSize) {
		return nil, room.ErrNoMemory
	}
	held, limit := s.transfers.Add(1)*filestore.PieceSize, s.host.Env.Memory.Limit()
	if limit > 0 && held > max(limit/2, 2*filestore.PieceSize) { // the rest is for the rooms and their sockets
		s.transfers.Add(-1)
		return nil, room.ErrNoMemory
	}
	active := s.metrics.active.WithLabelValues(d.label)
	active.Inc()
	s.host.Env.Memory.Keep(d.memory, filestore.PieceSize)
	return sync.OnceFunc(func() {
		s.transfers.Add(-1)
		active.Dec()
		s.host.Env.Memory.Keep(d.memory, -filestore.PieceSize)
	}), nil
}

// Open returns a file's bytes, which can be read until ctx ends. The caller must close them. Open also finds the files
// that a deleted room keeps for its history.
func (s *Service) Open(ctx context.Context, room, id string) (io.ReadCloser, Info, error) {
	return s.open(ctx, room, id, always)
}

func (s *Service) open(ctx context.Context, room, id string, may permit) (_ io.ReadCloser, info Info, err error) {
	defer func() {
		if err != nil {
			s.metrics.count(download, 0, err)
		}
	}()
	r, err := s.filesOf(ctx, room, may)
	if err != nil {
		return nil, Info{}, err
	}
	end, err := s.begin(download)
	if err != nil {
		return nil, Info{}, err
	}
	body, info, err := r.Through(s.cache).Open(ctx, id)
	if err != nil {
		end()
		return nil, Info{}, err
	}
	file := &countedReader{ReadCloser: body}
	file.end = sync.OnceFunc(func() {
		end()
		s.metrics.count(download, info.Size, file.failure)
	})
	return file, info, nil
}

// countedReader is a download that counts until it is closed. Only then is its result known, since any piece may be damaged.
type countedReader struct {
	io.ReadCloser
	end     func()
	failure error
}

func (c *countedReader) Read(p []byte) (int, error) {
	n, err := c.ReadCloser.Read(p)
	if err != nil && err != io.EOF && !errors.Is(err, context.Canceled) { // a reader may leave early
		c.failure = err
	}
	return n, err
}

func (c *countedReader) Close() error {
	c.end()
	return c.ReadCloser.Close()
}

// List describes up to limit (default 100) of a room's files, in bytewise order of their ids. after is empty, or the next of
// the previous page. next is empty on the last page. A damaged file may have only its id.
func (s *Service) List(ctx context.Context, room, after string, limit int) (list []Info, next string, err error) {
	r, err := s.filesOf(ctx, room, always)
	if err != nil {
		return nil, "", err
	}
	ids, err := r.IDs(ctx)
	if err != nil {
		return nil, "", err
	}
	ids = slices.DeleteFunc(ids, func(id string) bool { return id <= after })
	if n := driver.ListLimit(limit); len(ids) > n {
		ids = ids[:n]
		next = ids[n-1]
	}
	list, err = r.Describe(ctx, ids)
	return list, next, err
}

// Rooms lists the rooms that have files or unfinished uploads, in no useful order. It pages like [Service.List].
func (s *Service) Rooms(ctx context.Context, after string, limit int) (rooms []string, next string, err error) {
	for r, err := range s.host.Files.Rooms(ctx, after) {
		if err != nil {
			return nil, "", err
		}
		rooms = append(rooms, r.ID)
		if len(rooms) == driver.ListLimit(limit) {
			return rooms, r.Cursor(), nil
		}
	}
	return rooms, "", nil
}

// Delete removes a file for good, even if the document names it. Pages that have seen the file keep their copies.
func (s *Service) Delete(ctx context.Context, room, id string) error {
	r, err := s.filesOf(ctx, room, always)
	if err != nil {
		return err
	}
	return r.Remove(ctx, id)
}
