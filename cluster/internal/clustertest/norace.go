//go:build !race

package clustertest

// Smaller divides the sizes in tests that move many megabytes, which the race detector makes slow.
const Smaller = 1
