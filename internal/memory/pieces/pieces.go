// Package pieces allocates and copies multi-megabyte buffers without stalling other goroutines.
//
// Go cannot preempt clearing or copying memory. If the memory is new to the process, the kernel
// also has to fault it in page by page, so 45 MB can take a tenth of a second. The garbage
// collector waits for that, and then so does every goroutine. This package works one small piece at
// a time. [Unscanned] shortens the collector's own work.
package pieces

import (
	"runtime"
	"slices"
	"strings"
	"unsafe"
)

// piece is how many bytes are copied at a time. Smaller buffers are left to the runtime.
const piece = 128 << 10

// Make returns an empty buffer with space for n bytes, which are not cleared.
func Make(n int) []byte {
	if n <= piece {
		return make([]byte, 0, n)
	}
	var b strings.Builder
	b.Grow(n)
	_ = b.WriteByte(0) // so that there is something to point at
	return unsafe.Slice(unsafe.StringData(b.String()), b.Cap())[:0]
}

// Grow returns b with space for n more bytes, like [slices.Grow].
func Grow(b []byte, n int) []byte {
	if n <= cap(b)-len(b) {
		return b
	}
	return Append(Make(len(b)+n), b)
}

// GrowByHalf returns b with space for n more bytes. If b has to be copied, it grows by half.
func GrowByHalf(b []byte, n int) []byte {
	switch {
	case n <= cap(b)-len(b):
		return b
	case len(b)+n <= piece:
		return slices.Grow(b, n)
	}
	return Grow(b, max(n, cap(b)+cap(b)/2-len(b)))
}

// GrowList returns list with space for at least one more element.
func GrowList[T any](list []T) []T {
	size := int(unsafe.Sizeof(*new(T)))
	if len(list) < cap(list) || len(list)*size <= piece {
		return slices.Grow(list, 1)
	}
	longer := make([]T, len(list), len(list)+len(list)/2) // the runtime clears this in pieces
	for at, some := 0, piece/size+1; at < len(list); at += some {
		copy(longer[at:], list[at:min(at+some, len(list))])
		runtime.Gosched()
	}
	return longer
}

// Append is like append, for a buffer that may become large.
func Append[T []byte | string](b []byte, more T) []byte {
	b = GrowByHalf(b, len(more))
	for len(more) > piece {
		b = append(b, more[:piece]...)
		more = more[piece:]
		runtime.Gosched() // the loop is nearly all copying, so preemption would rarely succeed
	}
	return append(b, more...)
}

// String returns a copy of b as a string.
func String(b []byte) string {
	if len(b) <= piece {
		return string(b)
	}
	return View(Append(Make(len(b)), b))
}

// View returns b as a string without copying it. b must not change while the string, or a part of it, is in use.
func View(b []byte) string { return unsafe.String(unsafe.SliceData(b), len(b)) }

// Clone returns a copy of s.
func Clone(s string) string { return View(Append(Make(len(s)), s)) }
