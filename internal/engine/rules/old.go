package rules

// WithoutComponentRights returns the rules as release 0.10 reads their text: without OnlyOwn, Authors and RoleFields. l may be nil.
func (l *Logged) WithoutComponentRights() *Logged {
	if l == nil || l.older == nil {
		return l
	}
	return l.older
}

func (l *Logged) prepareOlder() {
	older := *l
	older.Authors = nil
	older.RoleFields = nil
	older.Roles = map[string]*Role{}
	older.usesAuthors = false
	differs := len(l.Authors)+len(l.RoleFields) > 0
	for name, r := range l.Roles {
		if r != nil {
			differs = differs || len(r.OnlyOwn) > 0
			older.Roles[name] = &Role{Create: r.Create, Change: r.Change, Delete: r.Delete, Unlock: r.Unlock, Components: r.Components}
		}
	}
	if differs {
		older.prepare()
		l.older = &older
	}
}
