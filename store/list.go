package store

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/weftsync/weft/room"
)

// lookAgain is how long a folder listing is cached. Files may be added from outside.
const lookAgain = 5 * time.Second

// roomList caches the rooms in a folder. It is filled on first use.
type roomList struct {
	mu   sync.Mutex
	read time.Time // when the folder was last read; zero: never
	ids  []string  // sorted
	long map[string]string
}

// ListRooms implements [room.Lister]. A room with a truncated file name is listed once this version
// has saved it. Errors are the same as for [File.Load].
func (f *File) ListRooms(ctx context.Context, prefix, after string, limit int) ([]room.Stored, error) {
	if err := f.begin(ctx); err != nil {
		return nil, err
	}
	defer f.running.Done()
	if err := f.checkFolder(); err != nil {
		return nil, err
	}
	var rooms []room.Stored
	for len(rooms) < limit {
		ids, err := f.rooms.next(f.dir, prefix, after, limit-len(rooms))
		if err != nil {
			return nil, fmt.Errorf("the data folder %q cannot be read: %w", f.dir, err)
		}
		if len(ids) == 0 {
			break
		}
		for _, id := range ids {
			if err := ctx.Err(); err != nil {
				return nil, err
			}
			if info := f.stat(id); info != nil { // otherwise it has been removed
				rooms = append(rooms, room.Stored{ID: id, Changed: info.ModTime()})
			}
		}
		after = ids[len(ids)-1]
	}
	return rooms, nil
}

// stat returns the info for a room's file, or nil if there is none.
func (f *File) stat(id string) fs.FileInfo {
	for _, name := range []string{fileName(id), publishedName(id)} {
		if name == "" {
			continue
		}
		if info, err := os.Lstat(filepath.Join(f.dir, name)); err == nil && info.Mode().IsRegular() {
			return info
		}
	}
	return nil
}

// next returns up to most ids that start with prefix and are greater than after.
func (l *roomList) next(dir, prefix, after string, most int) ([]string, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.read.IsZero() || time.Since(l.read) > lookAgain {
		if err := l.readFolder(dir); err != nil {
			return nil, err
		}
	}
	from, there := slices.BinarySearch(l.ids, max(prefix, after))
	if there && after >= prefix {
		from++
	}
	to := from
	for to < len(l.ids) && to-from < most && strings.HasPrefix(l.ids[to], prefix) {
		to++
	}
	return slices.Clone(l.ids[from:to]), nil
}

// add records a room that was saved.
func (l *roomList) add(id string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.read.IsZero() {
		return
	}
	if at, there := slices.BinarySearch(l.ids, id); !there {
		l.ids = slices.Insert(l.ids, at, id)
	}
}

func (l *roomList) readFolder(dir string) error {
	began := time.Now()
	folder, err := os.Open(dir)
	if err != nil {
		return err
	}
	names, err := folder.Readdirnames(-1)
	if err = errors.Join(err, folder.Close()); err != nil {
		return err
	}
	ids := make(map[string]bool, len(names))
	long := map[string]string{}
	for _, name := range names {
		id, ok := l.long[name]
		if !ok {
			id, ok = roomOf(dir, name)
		}
		if ok {
			ids[id] = true
		}
		if ok && isTruncated(name) {
			long[name] = id
		}
	}
	l.ids, l.long, l.read = slices.Sorted(maps.Keys(ids)), long, began
	return nil
}

// roomOf returns the id of the room that a file belongs to, if any.
func roomOf(dir, name string) (id string, ok bool) {
	stem, ok := strings.CutSuffix(name, extension)
	if !ok {
		return "", false
	}
	if isTruncated(name) {
		stem, _ = wholeName(filepath.Join(dir, name))
	}
	if id, err := url.PathUnescape(strings.TrimPrefix(stem, marker)); err == nil && fileName(id) == name {
		return id, true
	}
	return stem, publishedName(stem) == name
}

// isTruncated reports whether a file name holds a truncated id.
func isTruncated(name string) bool { return strings.LastIndex(name, marker) > 0 }

// A file with a truncated name starts with the full name. Other Weft versions and the published
// server ignore this member.
const nameMember = `{"file":"`

// named is the file content for a room with a truncated name.
type named struct {
	stem string // needs no JSON escaping
	s    io.WriterTo
}

// withName returns the content to write to a room's file.
func withName(id string, s *room.Snapshot) io.WriterTo {
	if isTruncated(fileName(id)) {
		return named{escape(id), s}
	}
	return s
}

func (n named) WriteTo(w io.Writer) (int64, error) {
	written, err := io.WriteString(w, nameMember+n.stem+`",`)
	if err != nil {
		return int64(written), err
	}
	rest, err := n.s.WriteTo(&withoutFirst{w: w})
	return int64(written) + rest, err
}

// withoutFirst leaves out the first byte, which is an object's brace.
type withoutFirst struct {
	w    io.Writer
	done bool
}

func (o *withoutFirst) Write(b []byte) (int, error) {
	if o.done || len(b) == 0 {
		return o.w.Write(b)
	}
	o.done = true
	n, err := o.w.Write(b[1:])
	return n + 1, err
}

// wholeName reads the name that a file begins with.
func wholeName(path string) (string, error) {
	file, _, err := openRegular(path, os.O_RDONLY)
	if err != nil {
		return "", err
	}
	defer file.Close() //nolint:errcheck // nothing was written
	r := bufio.NewReader(io.LimitReader(file, maxFile))
	head := make([]byte, len(nameMember))
	if _, err := io.ReadFull(r, head); err != nil || string(head) != nameMember {
		return "", errors.New("the file does not name its room")
	}
	stem, err := r.ReadString('"')
	return strings.TrimSuffix(stem, `"`), err
}
