package lists

import "testing"

func TestDifference(t *testing.T) {
	if got := Difference([]string{"c", "a", "a"}, []string{"a", "b", "c"}); got != "\nunexpected: a\nmissing: b" {
		t.Errorf("got %q", got)
	}
}
