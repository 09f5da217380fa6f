package engine

import "github.com/weftsync/weft/room/protocol"

// A page takes a component that arrives whole for a new one. If its deletion arrives before the page's
// next frame, as in a hidden tab, the two cancel out, and the page keeps what it had. So the deletion of
// a component that the server has sent whole is sent twice.

// maxSentWhole bounds [State.sentWhole].
const maxSentWhole = 1 << 16

// noteWhole notes that pages which have a component may be sent it whole.
func (s *State) noteWhole(key string) {
	if s.sentWhole == nil {
		s.sentWhole = map[string]bool{}
	}
	if len(s.sentWhole) < maxSentWhole {
		s.sentWhole[key] = true
	}
}

// noteRewritten notes what a backend sends whole although it exists, and what any write deletes of that.
func (s *State) noteRewritten(w *write) {
	if w.dryRun || w.by != nil && len(s.sentWhole) == 0 {
		return
	}
	for _, key := range w.whole {
		s.noteWhole(key)
	}
	for _, p := range entries(&w.Document) {
		if p.Exists == protocol.Deletes && s.sentWhole[string(p.Key)] {
			s.redeleted = append(s.redeleted, string(p.Key))
		} else if p.Exists == protocol.Creates && w.by == nil && s.doc.liveComponent(p.Key) != nil {
			s.noteWhole(string(p.Key))
		}
	}
}

// redelete ends an event. It sends those deletions again, to all pages but the one that made them.
func (s *State) redelete(by string, now int64) {
	var gone []*component
	for _, key := range s.redeleted {
		if s.sentWhole[key] && s.doc.liveComponent([]byte(key)) == nil {
			gone = append(gone, &component{key: key})
			delete(s.sentWhole, key)
		}
	}
	if s.redeleted = nil; gone != nil {
		s.tellPages(by, gone, now)
	}
}
