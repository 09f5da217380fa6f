package roomhttp

import "github.com/prometheus/client_golang/prometheus"

// metrics has no label whose cardinality a caller can increase.
type metrics struct {
	requests *prometheus.CounterVec // by operation and status
	streams  prometheus.Gauge
	slow     prometheus.Counter
}

// newMetrics makes the metrics and registers them, unless reg is nil.
func newMetrics(reg prometheus.Registerer) (*metrics, error) {
	m := &metrics{
		requests: prometheus.NewCounterVec(prometheus.CounterOpts{Name: "weft_api_requests_total", Help: "Requests to the HTTP API that were answered, by operation and status."}, []string{"operation", "status"}),
		streams:  prometheus.NewGauge(prometheus.GaugeOpts{Name: "weft_api_streams", Help: "Callers following changes."}),
		slow:     prometheus.NewCounter(prometheus.CounterOpts{Name: "weft_api_slow_readers_total", Help: "Callers that fell behind while following changes and must reconnect."}),
	}
	if reg == nil {
		return m, nil
	}
	for _, c := range []prometheus.Collector{m.requests, m.streams, m.slow} {
		if err := reg.Register(c); err != nil {
			return nil, err
		}
	}
	return m, nil
}
