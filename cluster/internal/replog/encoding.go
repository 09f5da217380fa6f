package replog

import (
	"encoding/binary"

	"github.com/weftsync/weft/cluster/internal/format"
	"github.com/weftsync/weft/internal/wire"
	"github.com/weftsync/weft/internal/wire/varint"
)

// Batches, bundles and checkpoints are sequences of bytes, unsigned varints and texts. A text is a varint with its length,
// followed by that many bytes.

// ErrEncoding means that data is not in the expected encoding.
var ErrEncoding = varint.ErrEncoding

// Reader also decodes the values that are particular to the log.
type Reader struct{ varint.Reader }

// NewReader returns a reader at the start of data.
func NewReader(data []byte) Reader { return Reader{varint.NewReader(data)} }

// newVersionedReader returns a reader that has read the format version at the start of data. It fails as [format.Cut] does.
func newVersionedReader(data []byte) (r Reader, version int, err error) {
	r = NewReader(data)
	version, r.Data, err = format.Cut(data)
	return r, version, err
}

// AppendText appends s, prefixed with its length.
func AppendText[T string | []byte](b []byte, s T) []byte {
	return append(binary.AppendUvarint(b, uint64(len(s))), s...)
}

// numbersSize is about how many bytes the numbers and lengths take in the head of a batch or bundle,
// or in one of its elements. It only sizes buffers.
const numbersSize = 32

func appendID(b []byte, id ID) []byte {
	return binary.AppendUvarint(binary.AppendUvarint(b, id.MS), id.Seq)
}

func (r *Reader) id() ID { return ID{r.Uint(), r.Uint()} }

func appendClose(b []byte, c wire.Close) []byte {
	return AppendText(binary.AppendUvarint(b, uint64(c.Code)), c.Reason)
}

func (r *Reader) close() wire.Close {
	return wire.Close{Code: uint16(r.Uint()), Reason: string(r.Text())}
}
