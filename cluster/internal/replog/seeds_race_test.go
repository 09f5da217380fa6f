//go:build race

package replog

// The race detector makes a world ten times slower, and targets a different kind of bug.
const defaultSeeds = 300

const raceDetector = true
