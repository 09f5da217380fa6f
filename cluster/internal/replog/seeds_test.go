//go:build !race

package replog

const defaultSeeds = 10_000

const raceDetector = false
