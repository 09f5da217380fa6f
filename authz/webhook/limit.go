package webhook

import (
	"net"

	"github.com/weftsync/weft/authz"
	"github.com/weftsync/weft/internal/flow"
)

// newLimit shares a fixed number of slots fairly. Existing sessions have priority over new ones, but
// each class leaves an eighth of the slots free for the other. Within a class, addresses are served
// round-robin, however many waiters each has. An address that holds no slot may use half of that
// eighth, so it need not wait for another's slow calls. So a flood of either kind starves no one.
func newLimit(slots int) *flow.Limit {
	maxSlots, spare := slots-slots/8, slots/16
	return &flow.Limit{LightFirst: true, Admit: func(r flow.Running) bool {
		return r.All < slots && (r.OfClass < maxSlots || r.OfKey == 0 && r.OfClass < maxSlots+spare)
	}}
}

func jobOf(info authz.Info) flow.Job {
	if info.Refresh {
		return flow.Job{Key: addressOf(info), Class: flow.Light}
	}
	return flow.Job{Key: addressOf(info), Class: flow.Heavy}
}

// addressOf returns the client's address without the port.
func addressOf(info authz.Info) string {
	if info.Address.IsValid() {
		return info.Address.String()
	}
	if info.Request == nil {
		return ""
	}
	host, _, err := net.SplitHostPort(info.Request.RemoteAddr)
	if err != nil {
		return info.Request.RemoteAddr
	}
	return host
}
