package pieces

import (
	"bytes"
	"strings"
	"testing"
)

func TestBuffersOfAllSizes(t *testing.T) {
	text := strings.Repeat("abcdefghijklmnopqrstuvwxyz", 20_000)
	for _, n := range []int{0, 1, piece - 1, piece, piece + 1, 3*piece - 1, 3 * piece, len(text)} {
		if b := Make(n); len(b) != 0 || cap(b) < n {
			t.Errorf("a buffer for %d bytes has %d of %d", n, len(b), cap(b))
		}
		if String([]byte(text[:n])) != text[:n] {
			t.Errorf("a copy of %d bytes differs", n)
		}
		for _, m := range []int{0, 1, piece, 2*piece + 1} {
			b := Append(Append([]byte(nil), text[:n]), []byte(text[:m]))
			if !bytes.Equal(b, append([]byte(text[:n]), text[:m]...)) {
				t.Errorf("%d and %d bytes are not what was appended", n, m)
			}
		}
	}
}

// Many small appends copy the buffer only a few times.
func TestGrowingIsCheap(t *testing.T) {
	var b []byte
	grown := 0
	for range 10_000 {
		before := cap(b)
		if b = Append(b, "0123456789012345678901234567890123456789"); cap(b) != before {
			grown++
		}
	}
	if len(b) != 400_000 || grown > 40 {
		t.Errorf("%d bytes, for which it has grown %d times", len(b), grown)
	}
}

// Changing the original does not change the copy.
func TestStringIsACopy(t *testing.T) {
	b := bytes.Repeat([]byte("a"), 2*piece)
	s := String(b)
	b[0], b[2*piece-1] = 'b', 'b'
	if s != strings.Repeat("a", 2*piece) {
		t.Error("the string changed with its source")
	}
}

func TestListsOfAllSizes(t *testing.T) {
	type pair struct {
		n    int
		name string
	}
	var list []pair
	for n := range 3 * piece / 16 {
		if list = GrowList(list); len(list) != n || cap(list) <= n {
			t.Fatalf("%d of %d elements, after %d", len(list), cap(list), n)
		}
		list = append(list, pair{n, "x"})
	}
	for n, x := range list {
		if x != (pair{n, "x"}) {
			t.Fatalf("element %d is %v", n, x)
		}
	}
}
