package wsconn

import (
	"errors"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/weftsync/weft/internal/memory/budget"
)

// fullMemory is the share of its limit at which the budget is full.
const fullMemory = 0.85

// saturation is the signal for an autoscaler: the highest utilization of the three resources whose exhaustion makes the
// server refuse sockets.
func (s *Server) saturation() float64 {
	sockets := float64(s.Connections()) / float64(s.config.MaxConnections)
	var memory float64
	if b := s.config.env.Memory; b.Limit() > 0 {
		memory = float64(b.Live()+b.Used(budget.Indexes)) / (fullMemory * float64(b.Limit()))
		if s.memoryFull() {
			memory = max(memory, 1)
		}
	}
	return max(sockets, memory, s.config.env.Load.Saturation())
}

// memoryFull reports whether the node refuses sockets for lack of memory, or has lately refused a room. In a cluster, the
// pages of that room may be on other nodes.
func (s *Server) memoryFull() bool {
	return s.config.env.Memory.Full() || s.config.env.Memory.Refusing()
}

func (s *Server) registerSaturation(reg prometheus.Registerer) error {
	if reg == nil {
		return nil
	}
	saturation := prometheus.NewGaugeFunc(prometheus.GaugeOpts{
		Name: "weft_saturation",
		Help: "How near the node is to refusing sockets, by its CPU, its memory or its number of sockets, whichever is fullest. At 1 it refuses.",
	}, s.saturation)
	full := prometheus.NewGaugeFunc(prometheus.GaugeOpts{
		Name: "weft_memory_full",
		Help: "1 while the node refuses sockets for lack of memory, and for 30 seconds after it has refused a room for that reason; otherwise 0.",
	}, func() float64 {
		if s.memoryFull() {
			return 1
		}
		return 0
	})
	return errors.Join(reg.Register(saturation), reg.Register(full))
}
