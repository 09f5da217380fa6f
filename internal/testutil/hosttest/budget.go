package hosttest

import (
	"github.com/weftsync/weft/internal/driver"
	"github.com/weftsync/weft/internal/memory/budget"
	"github.com/weftsync/weft/room"
)

// WithBudget returns a host whose API and files have a budget of their own, which its rooms do not count against.
func WithBudget(h room.Host, b *budget.Budget) room.Host { return budgeted{h, driver.NewEnv("", b)} }

type budgeted struct {
	room.Host
	env *driver.Env
}

func (h budgeted) Driver() driver.Host {
	host := h.Host.Driver()
	host.Env = h.env
	return host
}
