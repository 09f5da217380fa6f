// Package lists compares the long lists of guard tests.
package lists

import (
	"maps"
	"slices"
	"strings"
)

// Difference names what only one of two lists has, or has more often. It is empty if they differ at most in their order.
func Difference(got, want []string) string {
	surplus := map[string]int{}
	for _, item := range got {
		surplus[item]++
	}
	for _, item := range want {
		surplus[item]--
	}
	var text strings.Builder
	for _, item := range slices.Sorted(maps.Keys(surplus)) {
		if n := surplus[item]; n > 0 {
			text.WriteString("\nunexpected: " + item)
		} else if n < 0 {
			text.WriteString("\nmissing: " + item)
		}
	}
	return text.String()
}
