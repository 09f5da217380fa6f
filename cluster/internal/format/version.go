//go:build !weftnext

package format

// Newest is the newest version that this build reads and writes.
const Newest = 7

// headerExtension returns what a version adds to its header; see next.go.
func headerExtension(int) string { return "" }
