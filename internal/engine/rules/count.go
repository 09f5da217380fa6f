package rules

// AddCount notes that the rule with a position in [Names] was broken on this node. r may be nil.
func AddCount(r *Rules, n, times int) {
	if r != nil {
		r.counts[n].Add(int64(times))
	}
}

// Count returns how often the rule with a position in [Names] was broken on this node.
func Count(r *Rules, n int) int64 { return r.counts[n].Load() }
