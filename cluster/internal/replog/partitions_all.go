//go:build !weftfew

package replog

const partitions = 271
