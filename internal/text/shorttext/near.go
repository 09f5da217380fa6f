package shorttext

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/hbollon/go-edlib"
)

// This file finds the names that a mistyped name may have meant. [Suggest] picks from a short list, such as
// the flags. [Search] allows fewer typos, because it goes through the many names in a room.

const (
	maxSuggestions    = 5   // suggestions that are kept
	maxNameBytes      = 256 // bytes of a name that is checked for typos
	minSubstringBytes = 3   // bytes of a substring that counts as a match
)

// Search compares a typed name with those that exist.
type Search struct {
	Typed string
	Found bool // the name exists as it was typed

	best []match
	last string // a history repeats one name for many changes in a row
}

type match struct {
	name     string
	distance int
}

// See adds an existing name to the search.
func (s *Search) See(name string) {
	if s.Found = s.Found || name == s.Typed; s.Found || name == "" || name == s.last {
		return
	}
	s.last = name
	d, near := distance(strings.ToLower(strings.TrimSpace(s.Typed)), strings.ToLower(strings.TrimSpace(name)))
	if m := (match{name, d}); near && !slices.Contains(s.best, m) {
		s.best = append(s.best, m)
		slices.SortFunc(s.best, func(a, b match) int { return cmp.Or(a.distance-b.distance, strings.Compare(a.name, b.name)) })
		s.best = s.best[:min(len(s.best), maxSuggestions)]
	}
}

// Near returns a few of the names that were seen, nearest first.
func (s *Search) Near() (names []string) {
	for _, m := range s.best {
		names = append(names, m.name)
	}
	return names
}

// distance ranks a name that has a typo or two before one of which only a part was typed.
func distance(typed, name string) (d int, near bool) {
	if typed == name {
		return 0, true
	}
	maxTypos := min(2, len(typed)/minSubstringBytes)
	lengths := utf8.RuneCountInString(typed) - utf8.RuneCountInString(name)
	if len(typed) <= maxNameBytes && max(lengths, -lengths) <= maxTypos { // this bounds the work
		// Exchanging two neighbors counts as one typo.
		if d = edlib.OSADamerauLevenshteinDistance(typed, name); d <= maxTypos {
			return d, true
		}
	}
	return 3, len(typed) >= minSubstringBytes && strings.Contains(name, typed)
}

// Suggest returns ", did you mean x?" for the name in known closest to text, or "" if none is
// close. All names start with prefix.
func Suggest(prefix, text string, known []string) string {
	text = strings.TrimPrefix(text, prefix)
	if len(text) > maxInputBytes {
		return ""
	}
	best, nearest := (len(text)+2)/3+1, ""
	for _, k := range known {
		if d := edlib.LevenshteinDistance(text, strings.TrimPrefix(k, prefix)); d < best {
			best, nearest = d, k
		}
	}
	if nearest == "" {
		return ""
	}
	return fmt.Sprintf(", did you mean %s?", nearest)
}

// maxInputBytes limits the input length in bytes, to bound the work. No name is that long.
const maxInputBytes = 100
