package wal

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"hash/crc32"

	"github.com/weftsync/weft/internal/wire/varint"
)

// The layout of a record:
//
//	offset  bytes  what
//	0       4      the magic bytes, which are not UTF-8, so no document contains them
//	4       4      the length of the content, little-endian
//	8       4      the CRC-32C of the content, little-endian
//	12             the content: kind, sequence number, room and body
//
// In the content, a number is a varint, and a text is its length and its bytes.
const (
	magic          = "\xffWAL"
	lengthOffset   = 4
	checksumOffset = 8
	headerLen      = 12
)

// The kinds of record. A later format must use new kinds, which this release refuses.
const (
	kindEntry      = 1 // an [entry]
	kindSaving     = 2 // a [checkpoint] that is about to be written
	kindCheckpoint = 3 // a [checkpoint] that the storage has
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// record is one item of the log. It shares its memory with the bytes from which it was parsed.
type record struct {
	kind int64
	seq  int64 // the sequence number, which orders the records of all rooms
	room string
	body []byte // what the kind says
	raw  []byte // the whole record, with its header
}

// describe names a record in an error. It quotes no content.
func (r record) describe() string {
	return fmt.Sprintf("record %d (%d bytes, checksum %08x)", r.seq, len(r.raw), storedChecksum(r.raw))
}

func appendRecord(b []byte, kind, seq int64, room string, body []byte) []byte {
	start := len(b)
	b = append(b, magic...)
	b = append(b, make([]byte, headerLen-len(magic))...) // filled in below
	b = varint.Append(b, kind, seq)
	b = varint.AppendSignedText(b, room)
	b = append(b, body...)
	content := b[start+headerLen:]
	binary.LittleEndian.PutUint32(b[start+lengthOffset:], uint32(len(content)))
	binary.LittleEndian.PutUint32(b[start+checksumOffset:], crc32.Checksum(content, castagnoli))
	return b
}

// recordLen returns the length that the record at the start of data claims, or a greater length than data has.
func recordLen(data []byte) int64 {
	if len(data) < headerLen {
		return headerLen
	}
	return headerLen + int64(binary.LittleEndian.Uint32(data[lengthOffset:]))
}

func storedChecksum(header []byte) uint32 { return binary.LittleEndian.Uint32(header[checksumOffset:]) }

// parseRecord reads the record at the start of data. If ok is false, [whyInvalid] has the reason.
func parseRecord(data []byte) (r record, ok bool) {
	n := recordLen(data)
	if n > int64(len(data)) || !bytes.HasPrefix(data, []byte(magic)) {
		return r, false
	}
	if crc32.Checksum(data[headerLen:n], castagnoli) != storedChecksum(data) {
		return r, false
	}
	d := varint.NewReader(data[headerLen:n])
	r.kind = d.Number()
	r.seq = d.Number()
	r.room = string(d.SignedText())
	r.body = d.Data
	r.raw = data[:n]
	return r, d.Err == nil
}

// whyInvalid says why data does not begin with a record. It gives lengths and checksums, and no content.
func whyInvalid(data []byte) string {
	n := recordLen(data)
	switch {
	case len(data) < headerLen:
		return fmt.Sprintf("a record's header needs %d bytes, and %d are left", headerLen, len(data))
	case !bytes.HasPrefix(data, []byte(magic)):
		return fmt.Sprintf("no record begins there, and %d bytes are left", len(data))
	case n > int64(len(data)):
		return fmt.Sprintf("a record needs %d bytes, and %d are left", n, len(data))
	}
	if computed := crc32.Checksum(data[headerLen:n], castagnoli); computed != storedChecksum(data) {
		return fmt.Sprintf("a record of %d bytes has the checksum %08x, and its header says %08x", n, computed, storedChecksum(data))
	}
	return fmt.Sprintf("a record of %d bytes has the right checksum %08x, but no kind, sequence number and room", n, storedChecksum(data))
}
