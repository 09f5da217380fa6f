package replog

import "time"

// PresenceWait is how long after a round trip to Redis, or a write to a link, presence waits for the
// next one. Most of a frame's cost is such system calls and the wake-ups they cause, so a cursor that
// travels with others is much cheaper. Nothing else waits, and on a quiet node presence does not either.
const PresenceWait = 4 * time.Millisecond

// OnlyPresence reports whether the bundle has nothing but presence and its acks.
func (x *Bundle) OnlyPresence() bool {
	for n := range x.Outputs {
		if !x.Outputs[n].Frame.Soft() {
			return false
		}
	}
	return len(x.Outputs) > 0 && x.Expected == 0
}
