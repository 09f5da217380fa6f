package roomhttp

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/weftsync/weft/internal/engine/rules"
)

// metrics has no label whose cardinality a caller can increase.
type metrics struct {
	requests *prometheus.CounterVec // by operation and status
	streams  prometheus.Gauge
	slow     prometheus.Counter
}

// newMetrics makes the metrics and registers them, unless reg is nil. ruled may be nil too.
func newMetrics(reg prometheus.Registerer, ruleSet *rules.Rules) (*metrics, error) {
	m := &metrics{
		requests: prometheus.NewCounterVec(prometheus.CounterOpts{Name: "weft_api_requests_total", Help: "Requests to the HTTP API that were answered, by operation and status."}, []string{"operation", "status"}),
		streams:  prometheus.NewGauge(prometheus.GaugeOpts{Name: "weft_api_streams", Help: "Callers following changes."}),
		slow:     prometheus.NewCounter(prometheus.CounterOpts{Name: "weft_api_slow_readers_total", Help: "Callers that fell behind while following changes and must reconnect."}),
	}
	if reg == nil {
		return m, nil
	}
	all := []prometheus.Collector{m.requests, m.streams, m.slow}
	if ruleSet != nil {
		for n, name := range rules.Names {
			all = append(all, prometheus.NewCounterFunc(prometheus.CounterOpts{
				Name: "weft_rule_violations_total", Help: "Values, links, entities and pages that broke a rule, also in report mode.", ConstLabels: prometheus.Labels{"rule": name},
			}, func() float64 { return float64(rules.Count(ruleSet, n)) }))
		}
	}
	for _, c := range all {
		if err := reg.Register(c); err != nil {
			return nil, err
		}
	}
	return m, nil
}
