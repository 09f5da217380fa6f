// Package varint reads Weft's binary encodings, which are sequences of bytes, varints and texts. A text is its length and its
// bytes. The cluster's numbers and lengths are unsigned. Those of the archive and the write-ahead log are signed.
package varint

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math"
)

// Append appends signed numbers.
func Append(b []byte, numbers ...int64) []byte {
	for _, n := range numbers {
		b = binary.AppendVarint(b, n)
	}
	return b
}

// AppendSignedText appends a text with a signed length.
func AppendSignedText[T ~string | []byte](b []byte, text T) []byte {
	return append(binary.AppendVarint(b, int64(len(text))), text...)
}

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

// Fail marks the data as invalid at the current offset. The reason must not quote the data.
func (r *Reader) Fail(reason string) {
	if r.Err == nil {
		r.Err = fmt.Errorf("%w at byte %d of %d: %s", ErrEncoding, r.size-len(r.Data), r.size, reason)
	}
	r.Data = nil
}

// ExpectEnd fails if any data is left.
func (r *Reader) ExpectEnd() {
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

// Uint reads an unsigned varint.
func (r *Reader) Uint() uint64 {
	n, size := binary.Uvarint(r.Data)
	if size <= 0 {
		r.Fail("a number is incomplete or too long")
		return 0
	}
	r.Data = r.Data[size:]
	return n
}

// Int reads an unsigned varint that is a length.
func (r *Reader) Int() int {
	n := r.Uint()
	if n > math.MaxInt {
		r.Fail("a length is too large")
		return 0
	}
	return int(n)
}

// Number reads a signed varint.
func (r *Reader) Number() int64 {
	n := r.Uint()
	return int64(n>>1) ^ -int64(n&1) // as [binary.Varint] does
}

// Text reads a text with an unsigned length. The result aliases the data.
func (r *Reader) Text() []byte { return r.take(r.Uint()) }

// SignedText reads what [AppendSignedText] wrote. The result aliases the data, and is nil for an empty text.
func (r *Reader) SignedText() []byte {
	n := r.Number()
	if n < 0 {
		r.Fail("a length is negative")
	}
	if n <= 0 {
		return nil
	}
	return r.take(uint64(n))
}

func (r *Reader) take(n uint64) []byte {
	if n > uint64(len(r.Data)) {
		r.Fail(fmt.Sprintf("a text of %d bytes does not fit", n))
		return nil
	}
	text := r.Data[:n:n]
	r.Data = r.Data[n:]
	return text
}
