//go:build weftfew

package replog

// Most of the cost of a node in a test is to claim, watch and release its empty partitions. This build is
// for tests that start whole clusters, and cannot join a real cluster.
const partitions = 23
