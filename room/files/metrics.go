package files

import (
	"errors"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/weftsync/weft/internal/memory/budget"
	"github.com/weftsync/weft/internal/transport/web"
)

// direction says how a transfer is counted.
type direction struct {
	label  string
	memory budget.What
}

var (
	upload   = direction{"upload", budget.Reading}
	download = direction{"download", budget.Sending}
)

type metrics struct {
	transfers *prometheus.CounterVec
	bytes     *prometheus.CounterVec
	active    *prometheus.GaugeVec
}

func (m *metrics) register(with prometheus.Registerer) error {
	m.transfers = prometheus.NewCounterVec(prometheus.CounterOpts{
		Name: "weft_file_transfers_total", Help: "Uploads and downloads by authorized callers, by result: ok, or the reason for the refusal.",
	}, []string{"direction", "result"})
	m.bytes = prometheus.NewCounterVec(prometheus.CounterOpts{
		Name: "weft_file_bytes_total", Help: "The size of the files that were uploaded, or whose download began.",
	}, []string{"direction"})
	m.active = prometheus.NewGaugeVec(prometheus.GaugeOpts{
		Name: "weft_file_transfers_active", Help: "Uploads and downloads in progress.",
	}, []string{"direction"})
	for _, d := range []direction{upload, download} { // so that the series begin at zero
		m.transfers.WithLabelValues(d.label, "ok")
		m.bytes.WithLabelValues(d.label)
		m.active.WithLabelValues(d.label)
	}
	if with == nil {
		return nil
	}
	return errors.Join(with.Register(m.transfers), with.Register(m.bytes), with.Register(m.active))
}

func (m *metrics) count(d direction, size int64, err error) {
	if err != nil {
		m.transfers.WithLabelValues(d.label, web.RefusalFor(err).Reason).Inc()
		return
	}
	m.transfers.WithLabelValues(d.label, "ok").Inc()
	m.bytes.WithLabelValues(d.label).Add(float64(size))
}
