// Package ring assigns partitions to nodes by consistent hashing. Nodes that know the same members
// compute the same assignment.
//
// Node names need not be stable. Restarting three nodes in place, one at a time and under their old names,
// moves each partition 2.1 times. Replacing them with three differently named nodes that start before the old
// ones stop moves it 1.0 to 1.2 times (see TestRingMovesInARollingRestart).
package ring
