//go:build !unix

package store

// carefully does nothing on this system.
const carefully = 0
