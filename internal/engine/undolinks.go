package engine

import "slices"

// A revert breaks no reference. What a reference that stays refers to stays too, and a reference that would
// come back to an entity which others have deleted does not come back. Both pin components, and so spread.

// pinReferences raises pins until no reference would break.
func (p *undoPlan) pinReferences(names []string) {
	for _, name := range names {
		for at, when := range p.entities[name].holders {
			if e := p.entities[groupOf(at.key)]; e != nil && e.parts[at.key] != nil {
				continue // it is looked at below
			}
			if slices.Contains(slices.Collect(p.valueOf(p.doc.liveComponent([]byte(at.key)), at.field).references(at)), name) {
				p.keep(name, when)
			}
		}
	}
	p.settle(names, false) // first what stays, because references may come back to that
	p.settle(names, true)
}

// settle looks at the references of some entities, and again at those of any entity whose pins rise.
func (p *undoPlan) settle(names []string, comeBack bool) {
	for p.queue = slices.Clone(names); len(p.queue) > 0; {
		e := p.entities[p.queue[0]]
		p.queue = p.queue[1:]
		for _, key := range sortedKeys(e.parts) {
			l, deletion := p.lifeOf(key)
			for _, field := range l.names() {
				if p.keepTargets(l, place{key, field}); comeBack {
					p.checkLinks(e, l, deletion, place{key, field})
				}
			}
		}
	}
}

func (p *undoPlan) raise(key string, pin int64) {
	if name := groupOf(key); pin > p.pins[key] {
		p.pins[key], p.queue = pin, append(append(p.queue, name), sortedKeys(p.needers[name])...)
	}
}

// keep pins the components that the author had given an entity at a timestamp. If the entity would still go,
// it stays as it is now.
func (p *undoPlan) keep(name string, timestamp int64) {
	for _, pin := range [...]int64{timestamp, everything} {
		for key, t := range p.entities[name].parts {
			if t.created() {
				p.raise(key, pin)
			}
		}
		if p.lives[name] == 0 || p.stays(name) {
			return
		}
	}
}

// keepTargets keeps what a field will refer to, unless the reference is older than the author's work.
func (p *undoPlan) keepTargets(l *life, at place) {
	v, _ := p.wanted(l, at)
	authors := p.entities[groupOf(at.key)].parts[at.key].created()
	if t := l.fields[at.field]; t != nil {
		rest, _ := t.top().without(p.pins[at.key])
		authors = rest.authors(0) != nil || authors && rest.by == unknownStep
	}
	for name := range v.references(at) {
		if e := p.entities[name]; e != nil {
			if when, held := e.holders[at]; held || authors && !isSingleton([]byte(at.key)) {
				p.keep(name, when)
			}
		}
	}
}

// comesBack returns the undone write that has replaced a field's wanted value, and the entities of that
// value which lived then. The write is nil if the field has that value now.
func (p *undoPlan) comesBack(l *life, deletion *layer, at place) (w *layer, links []string) {
	v, w := p.wanted(l, at)
	if w == nil {
		w = deletion
	}
	for name := range v.references(at) {
		if w != nil && slices.Contains(w.links, name) {
			links = append(links, name)
		}
	}
	return w, links
}

// checkLinks leaves a field that would get back a reference to an entity which others have deleted since.
// What the author wrote along with it stays too, as a position belongs to its parent.
func (p *undoPlan) checkLinks(e *undoneEntity, l *life, deletion *layer, at place) {
	w, links := p.comesBack(l, deletion, at)
	for _, name := range links {
		switch {
		case p.stays(name):
			if p.needers[name] == nil {
				p.needers[name] = map[string]bool{}
			}
			p.needers[name][groupOf(at.key)] = true
		case p.lives[name] > 0, p.reverted[name] != nil: // no deletion stands that could be reverted first
		case w != deletion:
			p.raise(at.key, w.last)
		default:
			for key, t := range e.parts {
				if t.top().life == nil {
					p.raise(key, w.last)
				}
			}
			p.raise(at.key, w.last)
		}
	}
}

// written is the wanted value without the references that can be neither kept whole nor left out: those to
// an entity whose creation has been reverted, and those of a singleton to an entity that goes.
func (p *undoPlan) written(l *life, deletion *layer, at place) value {
	v, _ := p.wanted(l, at)
	_, links := p.comesBack(l, deletion, at)
	for _, name := range links {
		if by := p.reverted[name]; by != nil && (by.source == nil || !by.source.Redoes) && !p.stays(name) {
			v = v.cleared(name)
		}
	}
	if !isSingleton([]byte(at.key)) {
		return v
	}
	if v.isZero() {
		v = p.valueOf(l.component, at.field)
	}
	for name := range v.references(at) {
		if p.lives[name] > 0 && !p.stays(name) {
			v = v.cleared(name)
		}
	}
	return v
}

// stays reports whether an entity has a component after the revert.
func (p *undoPlan) stays(name string) bool {
	n := p.lives[name]
	if e := p.entities[name]; e != nil {
		for key, t := range e.parts {
			if l, _ := p.lifeOf(key); l != nil {
				return true
			}
			if t.top().life != nil {
				n--
			}
		}
	}
	return n > 0
}
