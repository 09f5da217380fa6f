package overload

// Saturation says how near a lack of CPU has brought the node to refusing sockets, from 0 to 1. Unlike the rate of messages,
// it does not fall when the node asks pages to send less. A slow Redis does not count, because more nodes would not help.
func (g *Gauge) Saturation() float64 {
	g.mu.Lock()
	defer g.mu.Unlock()
	if cause, _ := g.worstLocked(); cause == Redis || g.report.cause == Redis { // a level outlasts its lag
		return 0
	}
	return saturations[g.level.Load()]
}

// saturations has a value for each level.
var saturations = [len(levels)]float64{0, 0.25, 0.5, 0.7, 0.9, 0.9, 0.9, 0.9, 1}
