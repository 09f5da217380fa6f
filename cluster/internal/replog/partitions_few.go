//go:build weftfew

package replog

// Most of the cost of a node in a test is to claim, watch and release its empty partitions. This build is
// for the tests of package cluster, and cannot join a real cluster.
const partitions = 23
