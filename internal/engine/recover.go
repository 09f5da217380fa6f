package engine

import "github.com/weftsync/weft/room/protocol"

// recover carries out an [AskRecover]. It applies no limit, because the room has accepted it all before.
func (s *State) recover(a *Answer, r *Request, limits *Limits, now int64) {
	lost, err := ParseSnapshot(r.Text)
	if err != nil {
		a.Refused, a.Detail = "bad snapshot", err.Error()
		return
	}
	theirs := lost.Document()
	if lost.timestamp >= s.doc.next() {
		s.doc.forget(max(now, theirs.next()))
	}
	switch {
	case lost.Erased() > s.doc.noted().Erased:
		s.erase(lost, lost.ClosedUntil(), now)
		if !lost.Deleted() { // it was created anew
			var patch protocol.ComponentPatches
			for _, c := range lost.components() {
				if c.kind == live {
					patch = append(patch, theirs.asEntry(c))
				}
			}
			authors, _ := s.doc.authorsIn(lost, true)
			s.resend(nil, patch, authors, limits, now)
		}
	case !s.doc.Snapshot().Follows(lost.timestamp):
		s.refill(theirs, limits, now)
	case theirs.noted().Created && s.doc.timestamp == 0 && !s.doc.noted().Created:
		record := s.doc.noted()
		record.Created = true
		s.doc.note(record)
	}
	for _, b := range lost.Bans() {
		record := s.doc.noted()
		if _, banned := record.ban(b.Client, now); !banned && b.Until > now {
			s.ban(&Request{Client: b.Client, For: b.Until - now, Reason: b.Reason}, now)
		}
	}
}

// refill takes a lost document as it would the answer of a client that has seen it.
func (s *State) refill(lost *Document, limits *Limits, now int64) {
	f := newFiller(s.doc, &Resync{Saw: lost.timestamp})
	if f.superseded {
		return
	}
	var first protocol.ComponentPatches // deletions
	for _, c := range lost.Snapshot().components() {
		if c.kind == absent {
			continue
		}
		p := lost.asEntry(c)
		whole, removes := f.replaced(lost, c)
		if removes {
			first = append(first, deletion(c.key))
		}
		if whole {
			f.fill = append(f.fill, p)
		} else if !removes {
			f.consider(&p)
		}
	}
	theirs := lost.noted()
	deletes := theirs.Deleted != 0 && !f.editedSince()
	authors, differ := s.doc.authorsIn(lost.Snapshot(), true) // pages may have brought entities back as nobody's
	if first != nil || f.fill != nil || differ || s.doc.timestamp < lost.timestamp {
		s.resend(first, f.fill, authors, limits, now)
	}
	f.fill = append(first, f.fill...)
	f.record()
	if f.edits != nil {
		s.resend(nil, f.edits, nil, limits, now)
	}
	if record := s.doc.noted(); theirs.Superseded > record.Superseded {
		record.Superseded = theirs.Superseded
		s.doc.note(record)
	}
	if deletes {
		s.delete(&Request{For: theirs.Deleted - now}, limits, now)
	}
}

// replaced reports what a page's answer could not say about a component of a lost document, if the room
// has nothing more recent of it. whole means that it was written whole, which makes pages migrate it.
// removes means that it has lost fields, or is a singleton that went with its room.
func (f *filler) replaced(lost *Document, c *component) (whole, removes bool) {
	key := []byte(c.key)
	mine := f.doc.liveComponent(key)
	if mine == nil || lost.writtenAt(c, existsTrue.Name) <= f.since || f.anyStands(mine, key) {
		return false, false
	}
	if c.kind != live { // no patch can leave a version in a tombstone; see [Document.revive]
		return false, isSingleton(key) && sameVersion(f.doc.valueIn(mine, []byte(versionName)), value{})
	}
	_, lacks := c.compare(mine)
	return true, lacks
}

// editedSince reports whether the room has anything more recent than what the answer has seen.
func (f *filler) editedSince() bool {
	for p := range pagesAfter(f.doc.pages, float64(f.saw)) {
		for _, c := range p.components {
			for i := range c.len() {
				at := c.field(i).timestamp
				if saw, filled := f.ages[at]; filled {
					at = saw
				}
				if at > f.saw {
					return true
				}
			}
		}
	}
	return false
}

// asEntry returns the entry with which a page would send a component or a tombstone.
func (d *Document) asEntry(c *component) protocol.ComponentPatch {
	key := []byte(c.key)
	switch {
	case c.kind != live:
		return deletion(c.key)
	case isSingleton(key) && d.valueIn(c, existsTrue.Name).isZero(): // see [Document.revive]
		return protocol.ComponentPatch{Key: key, Fields: c.asFields()[1:]}
	}
	return protocol.ComponentPatch{Key: key, Exists: protocol.Creates, Fields: c.asFields()}
}

// resend applies and broadcasts a patch that has no deltas, after deletions that spare no singleton.
func (s *State) resend(deletions, patch protocol.ComponentPatches, authors authorship, limits *Limits, now int64) {
	w := &write{Message: new(protocol.Message), origin: fromArchive, limits: limits, now: now, authors: authors}
	l := &w.Document
	l.Patches = []protocol.ComponentPatches{patch}
	if s.check(w); deletions != nil {
		l.Patches = []protocol.ComponentPatches{deletions, l.Patches[0]}
	}
	l.Raw = encodePatches(l.Patches)
	s.history.as(ChangeResent)
	s.commit(w)
}
