package replog

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math"

	"github.com/weftsync/weft/cluster/internal/format"
	"github.com/weftsync/weft/internal/wire"
)

// Batches, bundles and checkpoints are sequences of bytes, unsigned varints and texts. A text is a varint with its length,
// followed by that many bytes.

// ErrEncoding means that data is not in the expected encoding.
var ErrEncoding = errors.New("unreadable encoding")

// Reader decodes values. After the first error all reads return zero values, so the caller checks Err only at the end.
type Reader struct {
	// Data is what has not been read yet.
	Data []byte
	// Err wraps [ErrEncoding], and has the offset of the first error.
	Err error
	// size is the length of the whole input.
	size int
}

// NewReader returns a reader at the start of data.
func NewReader(data []byte) Reader { return Reader{Data: data, size: len(data)} }

// newVersionedReader returns a reader that has read the format version at the start of data. It fails as [format.Cut] does.
func newVersionedReader(data []byte) (r Reader, version int, err error) {
	version, rest, err := format.Cut(data)
	return Reader{Data: rest, size: len(data)}, version, err
}

// Fail marks the data as invalid at the current offset. The reason must not quote the data.
func (r *Reader) Fail(reason string) {
	if r.Err == nil {
		r.Err = fmt.Errorf("%w at byte %d of %d: %s", ErrEncoding, r.size-len(r.Data), r.size, reason)
	}
	r.Data = nil
}

// expectEnd fails if any data is left.
func (r *Reader) expectEnd() {
	if len(r.Data) > 0 {
		r.Fail("it should end here")
	}
}

// Byte reads a byte.
func (r *Reader) Byte() byte {
	if len(r.Data) == 0 {
		r.Fail("it ends too early")
		return 0
	}
	b := r.Data[0]
	r.Data = r.Data[1:]
	return b
}

// Uint reads a varint.
func (r *Reader) Uint() uint64 {
	n, size := binary.Uvarint(r.Data)
	if size <= 0 {
		r.Fail("a number is incomplete or too long")
		return 0
	}
	r.Data = r.Data[size:]
	return n
}

// Int reads a varint that is a length.
func (r *Reader) Int() int {
	n := r.Uint()
	if n > math.MaxInt {
		r.Fail("a length is too large")
		return 0
	}
	return int(n)
}

// Text reads a value written by AppendText. The result aliases the data.
func (r *Reader) Text() []byte {
	n := r.Uint()
	if n > uint64(len(r.Data)) {
		r.Fail(fmt.Sprintf("a text of %d bytes does not fit", n))
		return nil
	}
	s := r.Data[:n:n]
	r.Data = r.Data[n:]
	return s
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
