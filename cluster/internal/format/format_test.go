package format

import (
	"errors"
	"testing"
)

func TestVersionsRoundTrip(t *testing.T) {
	for v := Oldest; v <= Newest; v++ {
		got, rest, err := Cut(append(Append(nil, v), "rest"...))
		if err != nil || got != v || string(rest) != "rest" {
			t.Errorf("%d: %d, %q, %v", v, got, rest, err)
		}
		if got, err := Parse(Text(v)); err != nil || got != v {
			t.Errorf("%d: %d, %v", v, got, err)
		}
	}
}

func TestUnknownVersionsAreNamed(t *testing.T) {
	for _, v := range []int{0, Newest + 1, 200} {
		var unknown *UnknownError
		if _, _, err := Cut([]byte{byte(v), ' ', 'x'}); !errors.As(err, &unknown) || unknown.Version != v {
			t.Errorf("%d: %v", v, err)
		}
		if _, err := Parse(Text(v) + " x"); !errors.As(err, &unknown) || unknown.Version != v {
			t.Errorf("%d: %v", v, err)
		}
	}
	for _, text := range []string{"", "x", "1x", " 1", "-1"} {
		if _, err := Parse(text); err == nil || errors.As(err, new(*UnknownError)) {
			t.Errorf("%q: %v", text, err)
		}
	}
	if _, _, err := Cut(nil); err == nil {
		t.Error("empty input has a version")
	}
}
