package pieces

import "unsafe"

// unscannedBytes is the size of the values that [Unscanned] copies, at most. With seven words to keep, it fills a size class of the
// allocator. The collector would count any rest as scanned.
const unscannedBytes = 1728

// Unscanned returns a copy of values whose pointers the garbage collector does not follow, which is nearly all of its work on
// them. It follows keep instead, for as long as any pointer into the copy exists. So keep must lead to everything that the values
// point to, and neither may change afterwards. Values of less than half the maximum size, or of more, get an ordinary copy.
func Unscanned[T, K any](values []T, keep K) []T {
	size := uintptr(len(values)) * unsafe.Sizeof(*new(T))
	if size <= unscannedBytes/2 || size > unscannedBytes {
		return append([]T(nil), values...)
	}
	block := &struct {
		keep  K
		words [unscannedBytes / 8]uint64
	}{keep: keep}
	copied := unsafe.Slice((*T)(unsafe.Pointer(&block.words)), len(values))
	copy(copied, values)
	return copied
}
