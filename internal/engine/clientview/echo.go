package clientview

import (
	"bytes"
	"cmp"
	"maps"
	"slices"

	"github.com/weftsync/weft/internal/engine/document"
	"github.com/weftsync/weft/internal/engine/meta"
	"github.com/weftsync/weft/internal/engine/patch"
	"github.com/weftsync/weft/internal/wire"
)

// A client buffers an edit for up to a second, or for as long as its tab is hidden. If another value for the same
// field arrives meanwhile, the client shows that value, although the room ends up with the edit. So an edit that may
// be concurrent with such a value is echoed: it is sent back after its ack. The echo may be concurrent with the next
// edit in turn, so echoes go on until the client leaves the field alone.
//
// No length of time proves that the client's buffer is empty. Only a patch does, because it flushes the buffer.

const (
	// maxLatency is how long a message may take to reach a client and be shown there.
	maxLatency = 3 * meta.Second
	// hiddenAfter is the silence after which a client's tab may have been hidden. A visible tab that is not alone in
	// the room buffers for 33 ms, and echoing every concurrent edit within that time would make drags jitter.
	hiddenAfter = meta.Second / 5
	// maxTracked bounds the lists and maps of this package that have no bound of their own.
	maxTracked = 4096
	// An echo is dropped if it exceeds twice its edit by maxEchoExcess bytes, or has more than maxEcho bytes.
	maxEchoExcess, maxEcho = 64 << 10, 256 << 10
)

// inFlight tracks the values that a client may not have seen when it made its next edit.
type inFlight struct {
	flushedUpto   int64      // the document's timestamp after the client's last patch
	flushedAt     int64      // the time of that patch
	offlineEdits  int64      // the timestamp of the client's own offline edits
	serverChanges []delivery // the server's changes that were still on their way at flushedAt

	// sent has the hashes of the components and fields in corrections, each with the time by which it has arrived.
	sent        map[uint64]int64
	allArrived  int64 // the same time for the whole document
	lastArrival int64 // the latest of all these times
}

// delivery is a change that came from no client, and the time by which all clients have it.
type delivery struct{ timestamp, arrived int64 }

// noteServerChange notes that the document's latest change came from no client.
func (r *Room) noteServerChange() {
	if len(r.visible) > 0 {
		recent := r.serverChanges[max(0, len(r.serverChanges)+1-maxTracked):]
		r.serverChanges = append(stillInFlight(recent, r.Now), delivery{r.doc.Timestamp(), r.Now + maxLatency})
	}
}

func stillInFlight(list []delivery, now int64) []delivery {
	if len(list) == 0 || list[len(list)-1].arrived < now {
		return nil
	}
	first, _ := slices.BinarySearchFunc(list, now, func(s delivery, now int64) int { return cmp.Compare(s.arrived, now) })
	return list[first:]
}

// markFlushed notes that the client has emptied its buffer.
func (v *View) markFlushed() {
	f, r := &v.inFlight, v.room
	f.flushedUpto, f.flushedAt, f.serverChanges = r.doc.Timestamp(), r.Now, stillInFlight(r.serverChanges, r.Now)
	if f.lastArrival < r.Now {
		f.sent = nil
	}
}

// markSent notes that the client is being sent a correction.
func (f *inFlight) markSent(now int64, parts document.Parts) {
	if f.lastArrival = now + maxLatency; f.sent == nil {
		f.sent = map[uint64]int64{}
	}
	if len(f.sent) >= maxTracked {
		maps.DeleteFunc(f.sent, func(_ uint64, arrived int64) bool { return arrived < f.flushedAt })
	}
	for _, c := range parts {
		switch {
		case len(f.sent) >= maxTracked, !c.IsWhole() && c.Len() > maxTracked:
			f.sent, f.allArrived = nil, f.lastArrival
			return
		case c.IsWhole(), !c.IsLive():
			f.sent[patch.Hash([]byte(c.Key), nil)] = f.lastArrival
		default:
			for field := range c.Values() {
				f.sent[patch.Hash([]byte(c.Key), []byte(field.Name))] = f.lastArrival
			}
		}
	}
}

// findConcurrent finds the fields of an edit for which another value may have been on its way to the client.
func (v *View) findConcurrent(w *patch.Write) {
	f, r := &v.inFlight, v.room
	if r.Now == 0 {
		return
	}
	serverWrote := len(r.serverChanges) > 0 && r.serverChanges[len(r.serverChanges)-1].timestamp > f.flushedUpto
	replaced := r.replacedAt > f.flushedUpto // a whole component resets the fields of an edit that is concurrent with it
	missed := r.doc.Timestamp() > f.flushedUpto && (serverWrote || (replaced || r.Now-f.flushedAt > hiddenAfter) && v.isBuffered(w.ID))
	if !missed && f.serverChanges == nil && f.lastArrival <= f.flushedAt {
		return
	}
	concurrent := func(c *document.Component, key, field []byte) bool {
		if max(f.allArrived, f.sent[patch.Hash(key, field)]) > f.flushedAt {
			return true
		}
		if c == nil {
			return false
		}
		if field == nil {
			field = patch.ExistsTrue.Name
		}
		at := r.doc.WrittenAt(c, field)
		_, onItsWay := slices.BinarySearchFunc(f.serverChanges, at, func(d delivery, at int64) int { return cmp.Compare(d.timestamp, at) })
		return onItsWay || missed && at > f.flushedUpto && at != f.offlineEdits
	}
	for _, p := range patch.Entries(&w.Document) {
		c, fields := r.doc.Get(p.Key), p.Fields
		if !concurrent(c, p.Key, nil) {
			fields = slices.DeleteFunc(slices.Clone(fields), func(field wire.Field) bool { return !concurrent(c, p.Key, field.Name) })
		}
		r.echoes = patch.AppendUpdate(r.echoes, p.Key, fields)
	}
}

// findUnchanged finds the fields that an edit repeats while their component is on its way to the client whole, which
// resets them. A role may drop such fields without a correction, before findConcurrent sees them.
func (v *View) findUnchanged(w *patch.Write) {
	f, d := &v.inFlight, v.room.doc
	for _, p := range patch.Entries(&w.Document) {
		onItsWay := f.sent != nil && f.sent[patch.Hash(p.Key, nil)] > f.flushedAt
		if !onItsWay && !v.room.Old.MixesWorkarounds() && d.Timestamp() > f.flushedUpto {
			c := d.Live(p.Key)
			onItsWay = c != nil && c.CreatedAfter(float64(f.flushedUpto))
		}
		if !onItsWay || p.Exists != wire.Updates {
			continue
		}
		differs := func(field wire.Field) bool { return !d.Value(d.Live(p.Key), field.Name).EqualInJS(field.Value) }
		v.room.echoes = patch.AppendUpdate(v.room.echoes, p.Key, slices.DeleteFunc(slices.Clone(p.Fields), differs))
	}
}

// dropEchoesOfWhole drops the echoes of components that are being sent whole. The client would not migrate an echo.
func (v *View) dropEchoesOfWhole(parts document.Parts) {
	whole := map[string]bool{}
	for _, c := range parts {
		whole[c.Key] = c.IsWhole()
	}
	v.room.echoes = slices.DeleteFunc(v.room.echoes, func(p wire.ComponentPatch) bool { return whole[string(p.Key)] })
}

// isBuffered reports whether a message id has the form CLIENT-NUMBER, as the published client's buffered patches do.
func (v *View) isBuffered(messageID []byte) bool {
	quoted := v.session.QuotedClient()
	rest, ok := bytes.CutPrefix(messageID, quoted[:len(quoted)-1])
	return ok && string(bytes.TrimRight(rest, `0123456789"`)) == "-"
}

// echo returns the current values of the concurrent fields, except for components that are corrected anyway.
func (v *View) echo(w *patch.Write) document.Parts {
	corrected := patch.Keys(&w.Correct)
	echoes := slices.DeleteFunc(v.room.echoes, func(p wire.ComponentPatch) bool { return corrected[string(p.Key)] })
	parts := document.Named(v.room.doc, patch.ListOf(echoes), false)
	if parts == nil || parts.Size() > min(maxEcho, maxEchoExcess+2*len(w.Document.Raw)) {
		return nil
	}
	v.inFlight.markSent(v.room.Now, parts)
	return parts
}
