package webhook

import (
	"errors"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/weftsync/weft/internal/engine/meta"
)

type metrics struct {
	deliveries                          *prometheus.CounterVec
	delivered, refused, failed, dropped prometheus.Counter

	mu    sync.Mutex
	lanes map[*lane]backlog
}

// backlog is what a lane has yet to deliver.
type backlog struct {
	length int
	oldest time.Time // zero if the backlog is empty
}

func newMetrics() *metrics {
	m := &metrics{lanes: map[*lane]backlog{}, deliveries: prometheus.NewCounterVec(prometheus.CounterOpts{
		Name: "weft_webhook_deliveries_total", Help: "Webhook delivery attempts: delivered, or refused and retried later; failed counts webhooks that ran out of retries, dropped those that did not fit in the queue.",
	}, []string{"result"})}
	m.delivered, m.refused, m.failed = m.deliveries.WithLabelValues("delivered"), m.deliveries.WithLabelValues("refused"), m.deliveries.WithLabelValues("failed")
	m.dropped = m.deliveries.WithLabelValues("dropped")
	return m
}

func (m *metrics) register(reg prometheus.Registerer) error {
	return errors.Join(
		reg.Register(m.deliveries),
		reg.Register(prometheus.NewGaugeFunc(prometheus.GaugeOpts{
			Name: "weft_webhook_queue_length", Help: "Webhooks waiting for delivery, including those waiting for a retry.",
		}, func() float64 { n, _ := m.total(); return float64(n) })),
		reg.Register(prometheus.NewGaugeFunc(prometheus.GaugeOpts{
			Name: "weft_webhook_oldest_age_seconds", Help: "Age of the oldest webhook waiting for delivery; 0 if there is none.",
		}, func() float64 {
			if _, oldest := m.total(); !oldest.IsZero() {
				return max(0, time.Since(oldest).Seconds())
			}
			return 0
		})),
	)
}

func (m *metrics) total() (n int, oldest time.Time) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, b := range m.lanes {
		n += b.length
		if !b.oldest.IsZero() && (oldest.IsZero() || b.oldest.Before(oldest)) {
			oldest = b.oldest
		}
	}
	return n, oldest
}

func (m *metrics) untrack(l *lane) {
	m.mu.Lock()
	defer m.mu.Unlock()
	delete(m.lanes, l)
}

func happened(e *Event) time.Time { return meta.FromClock(e.At) }

// observe records the lane's backlog.
func (l *lane) observe() {
	b := backlog{length: l.more + l.waiting + l.due, oldest: l.oldest}
	if len(l.window) > 0 { // the first is the oldest
		if at := happened(&l.window[0].Event); b.oldest.IsZero() || at.Before(b.oldest) {
			b.oldest = at
		}
	}
	l.sender.metrics.mu.Lock()
	defer l.sender.metrics.mu.Unlock()
	l.sender.metrics.lanes[l] = b
}
