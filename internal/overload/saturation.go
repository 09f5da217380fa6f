package overload

// Saturation says how near a lack of CPU has brought the node to refusing sockets, from 0 to 1. Unlike the rate of messages,
// it does not fall when the node asks pages to send less. A slow Redis does not count, because more nodes would not help.
func (g *Gauge) Saturation() float64 {
	g.mu.Lock()
	defer g.mu.Unlock()
	cause, _ := g.worstLocked()
	switch level := g.Level(); {
	case cause == Redis || g.report.cause == Redis: // a level outlasts its lag
		return 0
	case level == &levels[len(levels)-1]:
		return 1
	case level.Overloaded:
		return 0.9
	case level.Presence > 0:
		return 0.7
	case level.Batch > 0:
		return 0.5
	case level.Busy():
		return 0.25
	}
	return 0
}
