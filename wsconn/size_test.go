package wsconn

import (
	"reflect"
	"testing"
)

// The allocator adds 8 bytes, and its next size after 576 is 640.
func TestConnKeepsItsSizeClass(t *testing.T) {
	if size := reflect.TypeFor[conn]().Size(); size > 568 {
		t.Errorf("a conn takes %d bytes, which costs every socket 64 more", size)
	}
}
