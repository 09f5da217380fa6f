package meta

import "strings"

// Positions is a set of small numbers, as printable text with six numbers to a byte. As a string, it keeps a
// [KeyedWrite] comparable.
type Positions string

// PositionsOf returns the set of some numbers, which are in ascending order.
func PositionsOf(numbers []int) Positions {
	if len(numbers) == 0 {
		return ""
	}
	text := []byte(strings.Repeat("?", numbers[len(numbers)-1]/6+1))
	for _, n := range numbers {
		text[n/6] += 1 << (n % 6)
	}
	return Positions(text)
}

// HasPosition reports whether a set has the number n.
func HasPosition(p Positions, n int) bool { return n/6 < len(p) && (p[n/6]-'?')>>(n%6)&1 == 1 }

// PositionsBelow returns the numbers of a set that are below n, which is a multiple of six.
func PositionsBelow(p Positions, n int) Positions {
	return Positions(strings.Clone(string(p[:min(len(p), n/6)])))
}
