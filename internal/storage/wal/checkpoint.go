package wal

import (
	"hash/crc32"

	"github.com/weftsync/weft/internal/engine/document"
	"github.com/weftsync/weft/internal/wire/varint"
)

// checkpoint is the body of a record about a save. It names a state of a room, and the records that this state includes.
type checkpoint struct {
	upto int64 // the sequence number of the last record that the state includes; 0 if that is not known
	fingerprint
}

// fingerprint distinguishes the states of a room.
type fingerprint struct {
	timestamp int64
	// contentChecksum covers the components. It is 0 unless the storage keeps files.
	contentChecksum int64
	// bansChecksum covers the room's bans and temporary grants, which change without a new timestamp. It is 0 if there are none.
	bansChecksum int64
}

// fingerprintOf returns the fingerprint of a room. files is [StorageInfo.Files]. Each checksum is a sum, so the order of its
// parts does not matter.
func fingerprintOf(s *document.Snapshot, files bool) fingerprint {
	f := fingerprint{timestamp: s.Timestamp()}
	for _, m := range document.MeasuresOf(s) {
		f.bansChecksum += int64(crc32.Checksum(varint.Append([]byte(m.Client+m.Subject), m.Until), castagnoli))
	}
	if files {
		var b []byte
		for c := range document.ComponentsOf(s).Live() {
			b = c.AppendState(append(b[:0], c.Key...))
			f.contentChecksum += int64(crc32.Checksum(b, castagnoli))
		}
	}
	return f
}

// body encodes the checkpoint as four numbers.
func (c checkpoint) body() []byte {
	return varint.Append(nil, c.upto, c.timestamp, c.contentChecksum, c.bansChecksum)
}

func parseCheckpoint(body []byte) (c checkpoint) {
	r := varint.NewReader(body)
	c.upto = r.Number()
	c.timestamp = r.Number()
	c.contentChecksum = r.Number()
	c.bansChecksum = r.Number()
	return c
}
