package varint

import (
	"errors"
	"math"
	"testing"
)

func TestReaderReadsWhatWasAppended(t *testing.T) {
	numbers := []int64{0, 1, -1, math.MaxInt64, math.MinInt64}
	r := NewReader(append(AppendSignedText(AppendSignedText(Append(nil, numbers...), "ab"), ""), "\x02cd"...))
	for _, want := range numbers {
		if got := r.Number(); got != want {
			t.Errorf("got %d, want %d", got, want)
		}
	}
	signed, empty, unsigned := r.SignedText(), r.SignedText(), r.Text()
	if r.ExpectEnd(); string(signed) != "ab" || empty != nil || string(unsigned) != "cd" || r.Err != nil {
		t.Errorf("%q, %q, %q, %v", signed, empty, unsigned, r.Err)
	}
}

func TestReaderKeepsItsFirstError(t *testing.T) {
	for data, want := range map[string]string{
		"\x80":     "at byte 0 of 1: a number is incomplete or too long",
		"\x01a":    "at byte 1 of 2: a length is negative",
		"\x06\x02": "at byte 1 of 2: a text of 3 bytes does not fit",
	} {
		r := NewReader([]byte(data))
		text, next := r.SignedText(), r.Number()
		if text != nil || next != 0 || !errors.Is(r.Err, ErrEncoding) || r.Err.Error() != "unreadable encoding "+want {
			t.Errorf("%q: %q, %d, %v", data, text, next, r.Err)
		}
	}
}
