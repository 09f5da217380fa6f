// Package histogram keeps the histograms in /metrics consistent. Each is a classic histogram,
// which any Prometheus can read and sum across nodes.
package histogram

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

// seconds holds the classic buckets for durations: from half a millisecond, about the latency of a
// network, to ten seconds, by which time every wait has timed out.
var seconds = []float64{.0005, .001, .0025, .005, .01, .025, .05, .1, .25, .5, 1, 2.5, 5, 10}

// counts holds the classic buckets for counts.
var counts = prometheus.ExponentialBuckets(1, 2, 10)

// Counts returns the options for a histogram of counts. It has no native buckets: they cost several
// times as much to observe, and small integers do not need their resolution.
func Counts(name, help string) prometheus.HistogramOpts {
	return prometheus.HistogramOpts{Name: name, Help: help, Buckets: counts}
}

// Seconds returns the options for a histogram of durations. It also has finer, native buckets.
func Seconds(name, help string) prometheus.HistogramOpts {
	return prometheus.HistogramOpts{
		Name: name, Help: help, Buckets: seconds,
		// Native buckets are 10% apart. Beyond 100 buckets, adjacent ones are merged, for at least
		// an hour.
		NativeHistogramBucketFactor: 1.1, NativeHistogramMaxBucketNumber: 100, NativeHistogramMinResetDuration: time.Hour,
	}
}
