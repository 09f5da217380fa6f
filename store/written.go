package store

import (
	"context"
	"encoding/binary"
	"errors"
	"io"
	"os"
	"path/filepath"

	"github.com/cespare/xxhash/v2"

	"github.com/weftsync/weft/internal/storage/osfile"
	"github.com/weftsync/weft/room"
)

// A File remembers a checksum of each file that it writes. After a clean stop, the next File loads these, but only in
// the very folder that was closed: not in a copy of it, and not if anything else has used the folder since.

const (
	// writtenName is the file that passes the checksums to the next File. Removing it is always safe.
	writtenName = ".weft.written"
	// maxWritten bounds File.written. A room that is evicted skips timestamps needlessly.
	maxWritten = 1 << 18
)

// written describes the file that was last written for a room.
type written struct {
	Room    uint64 // hash of the id
	Sum     uint64 // hash of the content
	Reached int64  // see highestTimestamp
}

// hashingWriterTo hashes what it writes.
type hashingWriterTo struct {
	content io.WriterTo
	hash    *xxhash.Digest
}

func (s hashingWriterTo) WriteTo(w io.Writer) (int64, error) {
	return s.content.WriteTo(io.MultiWriter(w, s.hash))
}

// write replaces a room's file and remembers it. The caller holds the room's slot in File.writes.
func (f *File) write(ctx context.Context, id string, s *room.Snapshot) error {
	name := f.names.claim(id)
	content := hashingWriterTo{withName(id, name, s), xxhash.New()}
	if err := f.disk.replace(ctx, filepath.Join(f.dir, name), content); err != nil {
		return err
	}
	f.rooms.add(id)
	f.remember(written{xxhash.Sum64String(id), content.hash.Sum64(), highestTimestamp(s)})
	return nil
}

func (f *File) remember(w written) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.written == nil {
		f.written = map[uint64]written{}
	}
	if _, known := f.written[w.Room]; !known && len(f.written) >= maxWritten {
		for other := range f.written {
			delete(f.written, other)
			break
		}
	}
	f.written[w.Room] = w
}

// lastWritten returns what was last written for a room that is being loaded: the zero value if
// nothing is known.
func (f *File) lastWritten(id string) written {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.served = true
	return f.written[xxhash.Sum64String(id)]
}

// saveChecksums stores the checksums and returns their seal, or zero if there is none. A File that saved rooms but loaded none
// stores no checksums: those are copies of rooms that live elsewhere, as in an export. No load or save is running.
func (f *File) saveChecksums() uint64 {
	if f.saved && !f.served || len(f.written) == 0 || f.checkFolder() != nil {
		return 0
	}
	var text []byte
	for _, w := range f.written {
		text, _ = binary.Append(text, binary.LittleEndian, w) // has a fixed size
	}
	// If this write is lost, the seal no longer matches, so it needs no sync.
	file, _, err := openRegular(filepath.Join(f.dir, writtenName), os.O_CREATE|os.O_WRONLY|os.O_TRUNC)
	if err != nil {
		return 0
	}
	if _, err := file.Write(text); errors.Join(err, file.Close()) != nil {
		return 0
	}
	return seal(f.dir, text)
}

// loadChecksums reads the checksums that the previous File stored, if their seal is valid. It must be called before anything
// is created in the folder.
func (f *File) loadChecksums(u usage) {
	if u.Open || u.Seal == 0 {
		return
	}
	text, err := f.disk.read(context.Background(), filepath.Join(f.dir, writtenName))
	if err != nil || seal(f.dir, text) != u.Seal {
		return
	}
	list := make([]written, len(text)/binary.Size(written{}))
	_, _ = binary.Decode(text, binary.LittleEndian, list) // long enough
	for _, w := range list {
		f.remember(w)
	}
}

// seal returns a checksum of text and of the folder's identity and present state. It is zero if the system does not
// provide those.
func seal(dir string, text []byte) uint64 {
	id := osfile.Identity(dir)
	if id == nil {
		return 0
	}
	return xxhash.Sum64(append(id, text...))
}
