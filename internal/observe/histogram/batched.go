package histogram

import (
	"sync"

	"github.com/prometheus/client_golang/prometheus"
)

// Batched is a histogram of durations, with at most one label, for values that are observed for
// every edit. Finding a native bucket takes several cache misses, so the values are kept and then
// added together. A scrape sees all of them. It is safe for concurrent use.
type Batched struct {
	vec     *prometheus.HistogramVec
	labeled bool

	mu      sync.Mutex
	batches map[string]*Batch // by label value
}

// NewBatched returns a histogram like [Seconds]. An empty label means that it has none.
func NewBatched(name, help, label string) *Batched {
	var labels []string
	if label != "" {
		labels = append(labels, label)
	}
	return &Batched{vec: prometheus.NewHistogramVec(Seconds(name, help), labels), labeled: label != "", batches: map[string]*Batch{}}
}

// With returns the series for a label value, which must be empty if there is no label. Series are
// never removed.
func (h *Batched) With(value string) *Batch {
	h.mu.Lock()
	defer h.mu.Unlock()
	b := h.batches[value]
	if b == nil {
		var values []string
		if h.labeled {
			values = append(values, value)
		}
		b = &Batch{series: h.vec.WithLabelValues(values...)}
		h.batches[value] = b
	}
	return b
}

// Describe implements [prometheus.Collector].
func (h *Batched) Describe(to chan<- *prometheus.Desc) { h.vec.Describe(to) }

// Collect implements [prometheus.Collector].
func (h *Batched) Collect(to chan<- prometheus.Metric) {
	h.mu.Lock()
	for _, b := range h.batches {
		b.mu.Lock()
		b.flushLocked()
		b.mu.Unlock()
	}
	h.mu.Unlock()
	h.vec.Collect(to)
}

// Batch is one series of a [Batched].
type Batch struct {
	mu     sync.Mutex // acquire after Batched.mu
	n      int
	values [128]float64
	series prometheus.Observer
}

// Observe records a duration in seconds.
func (b *Batch) Observe(seconds float64) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.values[b.n] = seconds
	if b.n++; b.n == len(b.values) {
		b.flushLocked()
	}
}

func (b *Batch) flushLocked() {
	for _, v := range b.values[:b.n] {
		b.series.Observe(v)
	}
	b.n = 0
}
