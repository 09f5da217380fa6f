package histogram

import (
	"sync"
	"testing"

	"github.com/prometheus/client_golang/prometheus"
)

func TestScrapeSeesEveryBatchedValue(t *testing.T) {
	const writers, each = 4, 1001 // not a multiple of a batch
	for label, value := range map[string]string{"": "", "path": "local"} {
		h := NewBatched("test_seconds", "A test.", label)
		reg := prometheus.NewPedanticRegistry()
		reg.MustRegister(h)
		var all sync.WaitGroup
		for range writers {
			all.Go(func() {
				for range each {
					h.With(value).Observe(0.5)
				}
			})
			all.Go(func() { _, _ = reg.Gather() }) // the last scrape is the one that counts
		}
		all.Wait()
		families, err := reg.Gather()
		if err != nil {
			t.Fatal(err)
		}
		got := families[0].GetMetric()[0].GetHistogram()
		if got.GetSampleCount() != writers*each || got.GetSampleSum() != writers*each*0.5 || len(got.GetPositiveSpan()) == 0 {
			t.Errorf("label %q: %v", label, got)
		}
	}
}
