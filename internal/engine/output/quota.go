package output

import "github.com/weftsync/weft/internal/wire"

const (
	// Factor is how many bytes a room may send for each byte that it receives.
	Factor = 64
	// Reserve is by how many bytes a room may exceed that. One undo may bring back a layer with thousands of links.
	Reserve = 1 << 20
	// copyFactor is the part of Factor that is left for copies, once a message's own patches have been sent and repeated.
	copyFactor = Factor - 4
)

// Quota bounds the bytes that clients' messages make a room send to each other client. The [Outbox] counts them all.
// Code that adds stored content to the output checks first, with [Quota.Copy] or [Quota.Covers]. The reserve belongs
// to the room, so a client cannot renew it by reconnecting. A backend's request has no quota.
type Quota struct {
	open   bool // the current event is a client's message
	debt   int  // the part of the reserve that is used; negative while the message has bytes left
	copies int  // the bytes that may still be copied into the message's write
}

// Open gives the current event the quota of a message, as that message has arrived.
func (b *Quota) Open(m *wire.Message) {
	const envelope = len(`{"type":"patch","documentPatches":}`)
	edit := len(m.ID) + len(m.Document.Raw)
	b.open = true
	b.debt = max(0, b.debt) - Factor*(envelope+edit+len(m.Presence.Raw))
	b.copies = copyFactor * edit
}

func (b *Quota) suspend() { b.open = false }

func (b *Quota) spend(size int) {
	if b.open {
		b.debt += size
	}
}

// Copy reports whether some stored bytes may be copied into the message's write, and counts them if so. The answer changes the
// document, and must be the same in every replay. So it does not draw on the reserve, which no checkpoint has.
func (b *Quota) Copy(size int) bool {
	if b.open && size > b.copies {
		return false
	}
	b.copies -= size
	return true
}

// Covers reports whether a frame that changes nothing may be sent to everyone.
func (b *Quota) Covers(size int) bool { return !b.open || b.debt+size <= Reserve }
