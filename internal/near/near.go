// Package near finds the names that a mistyped name may have meant. [Suggest] picks from a short list, such as
// the flags. [Search] allows fewer typos, because it goes through the many names in a room.
package near

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/agnivade/levenshtein"
)

const (
	most    = 5   // names that are kept
	longest = 256 // bytes of a name that is checked for typos
	least   = 3   // bytes of a part that stands for the whole
)

// Search compares a typed name with those that exist.
type Search struct {
	Typed string
	Found bool // the name exists as it was typed

	best []match
}

type match struct {
	name     string
	distance int
}

// See takes a name that exists.
func (s *Search) See(name string) {
	if s.Found = s.Found || name == s.Typed; s.Found || name == "" {
		return
	}
	d, near := distance(strings.ToLower(strings.TrimSpace(s.Typed)), strings.ToLower(strings.TrimSpace(name)))
	if m := (match{name, d}); near && !slices.Contains(s.best, m) {
		s.best = append(s.best, m)
		slices.SortFunc(s.best, func(a, b match) int { return cmp.Or(a.distance-b.distance, strings.Compare(a.name, b.name)) })
		s.best = s.best[:min(len(s.best), most)]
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
	for typos := range min(2, len(typed)/least) + 1 {
		if typed == name || len(typed) <= longest && within([]byte(typed), []byte(name), typos) {
			return typos, true
		}
	}
	return 3, len(typed) >= least && strings.Contains(name, typed)
}

// within reports whether so many insertions, deletions, replacements or swaps turn a into b.
func within(a, b []byte, typos int) bool {
	for len(a) > 0 && len(b) > 0 && a[0] == b[0] {
		a, b = a[1:], b[1:]
	}
	if len(a) == 0 || len(b) == 0 || typos == 0 {
		return len(a)+len(b) <= typos
	}
	swapped := len(a) > 1 && len(b) > 1 && a[0] == b[1] && a[1] == b[0]
	return within(a[1:], b, typos-1) || within(a, b[1:], typos-1) || within(a[1:], b[1:], typos-1) || swapped && within(a[2:], b[2:], typos-1)
}

// Suggest returns ", did you mean x?" for the name in known closest to text, or "" if none is
// close. All names start with prefix.
func Suggest(prefix, text string, known []string) string {
	text = strings.TrimPrefix(text, prefix)
	if len(text) > maxSuggested {
		return ""
	}
	best, nearest := (len(text)+2)/3+1, ""
	for _, k := range known {
		if d := levenshtein.ComputeDistance(text, strings.TrimPrefix(k, prefix)); d < best {
			best, nearest = d, k
		}
	}
	if nearest == "" {
		return ""
	}
	return fmt.Sprintf(", did you mean %s?", nearest)
}

// maxSuggested limits the input length in bytes, to bound the work. No name is that long.
const maxSuggested = 100
