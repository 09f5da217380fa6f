package overload

// Saturation says how near a lack of CPU has brought the node to refusing sockets, from 0 to 1. Unlike the rate of messages,
// it does not fall when the node asks pages to send less. A slow Redis does not count, because more nodes would not help.
func (g *Gauge) Saturation() float64 {
	g.mu.Lock()
	defer g.mu.Unlock()
	cause, lag := g.worstLocked()
	switch smoothed := g.smoothed.lag; {
	case cause == Redis || g.raisedBy == Redis: // a level stays raised after its lag has ended
		return 0
	case smoothed >= slowestLag && lag >= refuseLag:
		return 1
	case smoothed >= overloadLag:
		return 0.9
	case g.Level().Presence >= 2*QuickestPresence:
		return 0.7
	case smoothed >= mergeLag/2:
		return 0.5
	case smoothed >= busyLag:
		return 0.25
	}
	return 0
}
