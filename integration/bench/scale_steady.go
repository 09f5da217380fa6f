package main

import (
	"math"
	"syscall"
	"time"

	"github.com/weftsync/weft/integration/local"
)

// steady has the figures of a fixed load that a noisy machine changes little.
type steady struct {
	step
	objects, bytes float64 // that the nodes allocate for a frame; NaN for the published server
	peak           float64 // resident bytes of all nodes since their start, which may include a search
	// These are the medians of some pauses, in ms. The servers have recovered once no edit takes longer than replay.SlowEdit.
	longestEdit, recovery float64
}

const (
	pauseLength = 100 * time.Millisecond
	pauses      = 5
)

var steadyColumns = []column[steady]{
	{"allocations for a frame", "%.1f", func(s steady) float64 { return s.objects }},
	{"allocated bytes for a frame", "%.0f", func(s steady) float64 { return s.bytes }},
	{"peak memory, MiB", "%.0f", func(s steady) float64 { return s.peak / (1 << 20) }},
	{"a pause of 100 ms: longest edit, ms", "%.0f", func(s steady) float64 { return s.longestEdit }},
	{"recovery after the pause, ms", "%.0f", func(s steady) float64 { return s.recovery }},
}

// measureSteady measures the present load for a time, and then stops the servers now and then.
func (s *stage) measureSteady(name string, d time.Duration) (result steady) {
	s.withProfiles(s.nodes, d, func() {
		var before, after map[string]float64
		result.step = s.measure(func() {
			before = s.allocations()
			s.sleep(d)
			after = s.allocations()
		})
		perFrame := func(metric string) float64 {
			if s.setup.isPublished {
				return math.NaN()
			}
			return (after[metric] - before[metric]) / max(1, result.frameRate*d.Seconds())
		}
		result.objects, result.bytes = perFrame("go_memstats_mallocs_total"), perFrame("go_memstats_alloc_bytes_total")
	})
	result.peak = sum(collect(s.nodes, func(n *local.Node) float64 { return peakResidentMemory(n.PID()) }))
	var longest, recoveries []float64
	for range pauses {
		r := s.crowd.Measure(func() {
			s.signalNodes(syscall.SIGSTOP)
			s.sleep(pauseLength)
			s.signalNodes(syscall.SIGCONT)
			s.sleep(s.duration / 10)
		})
		longest = append(longest, millis(percentile(r.Edits, 100)))
		recoveries = append(recoveries, millis(max(0, r.LastSlowEdit-pauseLength)))
	}
	result.longestEdit, result.recovery = interpolatedMedian(longest), interpolatedMedian(recoveries)
	s.progress("%s: %v; after a pause, edits wait up to %.0f ms, and are slow for %.0f ms", name, result.step, result.longestEdit, result.recovery)
	return result
}

func (s *stage) allocations() map[string]float64 {
	if s.setup.isPublished {
		return nil
	}
	return s.metrics(s.nodes...)
}

func (s *stage) signalNodes(signal syscall.Signal) {
	for _, node := range s.nodes {
		s.check(node.Signal(signal))
	}
}
