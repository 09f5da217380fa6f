package engine

// Continues reports whether s could have resulted from editing earlier: everything not written
// since then is unchanged.
func (s *Snapshot) Continues(earlier *Snapshot) bool {
	if s.timestamp < earlier.timestamp {
		return false
	}
	now := make(map[string]*component, s.Len())
	for _, c := range s.components() {
		now[c.key] = c
	}
	for _, was := range earlier.components() {
		c := now[was.key]
		if c == nil || !c.continues(was, earlier.timestamp) {
			return false
		}
	}
	return true
}

func (c *component) continues(was *component, since int64) bool {
	fields := make(map[string]*field, c.len())
	for list := range c.all() {
		for i := range list {
			fields[list[i].name] = &list[i]
		}
	}
	if e := fields[existsName]; e != nil && e.timestamp > since {
		return true // deleted or created since then
	}
	for list := range was.all() {
		for i := range list {
			f := fields[list[i].name]
			if f == nil || f.timestamp <= since && (f.timestamp != list[i].timestamp || !f.value.same(list[i].value)) {
				return false
			}
		}
	}
	return c.kind == was.kind
}
