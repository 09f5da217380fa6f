package engine

import (
	"bytes"
	"cmp"
	"maps"
	"slices"

	"github.com/weftsync/weft/room/protocol"
)

// A page holds an edit back for up to a second, or for as long as its tab is hidden. If another value for
// the same field reaches it meanwhile, the page shows that value although the room ends up with the edit.
// So an edit that may have crossed such a value is sent back after its ack. That echo may cross the next
// edit in turn, so echoes go on until the page leaves the field alone.
//
// Time alone never ends the doubt. Only a patch does, because it empties the page's buffer.

const (
	// arrivesIn is how long a message may take to reach a page and be shown there.
	arrivesIn = 3 * clockSecond
	// heldBack is the silence after which a page may have been hidden. One that is shown and has company
	// holds an edit back for 33 ms, and an echo for each crossing of that length would make drags jitter.
	heldBack = clockSecond / 5
	// maxTold bounds [sight.told] and [State.served], and maxEcho the bytes by which an echo may exceed its edit.
	maxTold, maxEcho = 4096, 64 << 10
)

// sight says what a page may not have seen when it made its next edit.
type sight struct {
	seen, heard int64   // the room's timestamp and the [Clock] time after the page's last patch
	own         int64   // the timestamp of its offline edits
	unsure      []stamp // the server's changes that were then still on their way

	// The places that it was sent by itself, as hashes, with the time by which they have arrived.
	told             map[uint64]int64
	toldAll, toldAny int64 // that time for all places, and the latest of all these times
}

// stamp is a change that the server has made, and the time by which pages have it.
type stamp struct{ timestamp, arrived int64 }

// serve notes that the server has made the latest change.
func (s *State) serve(now int64) {
	if s.visible() == 0 {
		return
	}
	s.served = append(onTheirWay(s.served[max(0, len(s.served)+1-maxTold):], now), stamp{s.doc.timestamp, now + arrivesIn})
}

func onTheirWay(list []stamp, now int64) []stamp {
	if len(list) == 0 || list[len(list)-1].arrived < now {
		return nil
	}
	first, _ := slices.BinarySearchFunc(list, now, func(s stamp, now int64) int { return cmp.Compare(s.arrived, now) })
	return list[first:]
}

// hear notes that the page has emptied its buffer.
func (s *State) hear(v *sight, now int64) {
	v.seen, v.heard, v.unsure = s.doc.timestamp, now, onTheirWay(s.served, now)
	if v.toldAny < now {
		v.told = nil
	}
}

// tell notes that the page is being sent components, or some of their fields.
func (v *sight) tell(list []*component, now int64) {
	if v.toldAny = now + arrivesIn; v.told == nil {
		v.told = map[uint64]int64{}
	}
	if len(v.told) >= maxTold {
		maps.DeleteFunc(v.told, func(_ uint64, arrived int64) bool { return arrived < v.heard })
	}
	for _, c := range list {
		if c == nil {
			continue
		}
		if len(v.told) >= maxTold || c.epoch == 0 && c.len() > maxTold {
			v.told, v.toldAll = nil, v.toldAny
			return
		}
		if c.epoch != 0 || c.kind != live {
			v.told[hashOf([]byte(c.key), nil)] = v.toldAny
			continue
		}
		for f := range c.valued() {
			v.told[hashOf([]byte(c.key), []byte(f.name))] = v.toldAny
		}
	}
}

// noteCrossed finds the edits that may have crossed a value on its way to their page.
func (s *State) noteCrossed(w *write) {
	v := &w.by.sight
	if len(w.Document.Patches) == 0 || w.now == 0 {
		return
	}
	missed := s.doc.timestamp > v.seen && (len(s.served) > 0 && s.served[len(s.served)-1].timestamp > v.seen || w.now-v.heard > heldBack && w.buffers())
	if !missed && v.unsure == nil && v.toldAny <= v.heard {
		return
	}
	crossed := func(c *component, key, field []byte) bool {
		if max(v.toldAll, v.told[hashOf(key, field)]) > v.heard {
			return true
		}
		if c == nil {
			return false
		}
		if field == nil {
			field = existsTrue.Name
		}
		at := s.doc.writtenAt(c, field)
		_, unsure := slices.BinarySearchFunc(v.unsure, at, func(s stamp, at int64) int { return cmp.Compare(s.timestamp, at) })
		return unsure || missed && at > v.seen && at != v.own
	}
	for _, p := range entries(&w.Document) {
		c, fields := s.doc.known(p.Key), p.Fields
		if !crossed(c, p.Key, nil) {
			fields = slices.DeleteFunc(slices.Clone(fields), func(f protocol.Field) bool { return !crossed(c, p.Key, f.Name) })
		}
		w.crossed = appendUpdate(w.crossed, p.Key, fields)
	}
}

// noteIgnored finds the fields in an entry of a page's answer to a resync that the page has just been sent.
// It has ignored them, if the answer was on its way.
func (s *State) noteIgnored(w *write, p *protocol.ComponentPatch) {
	told, c := w.by.sight.told, s.doc.liveComponent(p.Key)
	if told == nil || c == nil {
		return
	}
	var fields []protocol.Field
	for _, f := range p.Fields {
		if isVersion(f) && !s.doc.valueIn(c, f.Name).looksLike(f.Value) {
			return // the page has migrated it, so the room's values do not fit
		}
		if !isExists(f) && max(told[hashOf(p.Key, nil)], told[hashOf(p.Key, f.Name)]) > 0 {
			fields = append(fields, protocol.Field{Name: f.Name})
		}
	}
	w.crossed = appendUpdate(w.crossed, p.Key, fields)
}

// buffers reports whether the write comes from the published client, which numbers its messages so.
func (w *write) buffers() bool {
	quoted := w.by.client.quoted
	rest, ok := bytes.CutPrefix(w.ID, quoted[:len(quoted)-1])
	return ok && string(bytes.TrimRight(rest, `0123456789"`)) == "-"
}

// echo sends a page the current values of its edits that may have crossed, unless a correction has them.
func (s *State) echo(w *write) {
	corrected := keySet(&w.Correct)
	crossed := slices.DeleteFunc(w.crossed, func(p protocol.ComponentPatch) bool { return corrected[string(p.Key)] })
	list := s.doc.named(listOf(crossed), false)
	if d := newCorrection(list, s.doc.timestamp); list != nil && d.Size() <= min(smallDocument, maxEcho+2*len(w.Document.Raw)) {
		s.sendDiff(w.id, d, true)
		w.by.sight.tell(list, w.now)
	}
}
