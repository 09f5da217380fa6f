package engine

// guarded maps each guarded kind of request to what it does. They are kinds of their own because an
// earlier release would ignore the guard of a kind that it knows, and carry the request out.
var guarded = map[RequestKind]RequestKind{AskGuardedCreate: AskCreate, AskGuardedDelete: AskDelete, AskErase: AskDelete}

// Unguarded returns the kind that has the same effect, without a [Guard].
func (k RequestKind) Unguarded() RequestKind {
	if plain, ok := guarded[k]; ok {
		return plain
	}
	return k
}

// repeats reports whether the room remembers a request's key. If so, it fills in the answer.
func (s *State) repeats(a *Answer, r *Request, now int64) bool {
	if r.Key == "" {
		return false
	}
	for _, w := range s.doc.noted().Writes {
		if w.Key != r.Key || w.Until <= now {
			continue
		}
		if w.Body != r.Body {
			a.Refused = "key reused"
		}
		a.Info = s.info()
		if w.Created != nil {
			a.Info = *w.Created
		}
		a.Info.Timestamp, a.Restored, a.repeated = w.Timestamp, w.Restored, true
		return true
	}
	return false
}

// guard carries out a request that is no repeat by calling do, unless its key or its condition
// stands in the way.
func (s *State) guard(a *Answer, r *Request, now int64, do func()) {
	switch record := s.doc.noted(); {
	case r.Key != "" && !record.mayWrite(now):
		a.Refused = "too many keys"
	case r.If != nil && *r.If != s.doc.timestamp && (r.Kind != AskWrite || r.Keys == nil || s.doc.changedAfter(*r.If, r.Keys)):
		a.Refused = "changed"
	default:
		if do(); a.Refused == "" {
			s.remember(a, r, now)
		}
	}
}

// remember keeps the outcome of a request that has a key.
func (s *State) remember(a *Answer, r *Request, now int64) {
	if r.Key == "" {
		return
	}
	w := KeyedWrite{Key: r.Key, Body: r.Body, Timestamp: s.doc.timestamp, Until: now + keyedFor, Restored: a.Restored}
	if r.Kind == AskGuardedCreate {
		info := s.info()
		w.Created = &info
	}
	record := s.doc.noted()
	record.written(w, now)
	s.doc.note(record)
}

// changedAfter reports whether any of keys was written after timestamp, or the document has not
// reached timestamp.
func (d *Document) changedAfter(timestamp int64, keys []string) bool {
	for _, key := range keys {
		if at, known := d.index[key]; known && d.at(at).changedAfter(timestamp) {
			return true
		}
	}
	return timestamp > d.timestamp
}
