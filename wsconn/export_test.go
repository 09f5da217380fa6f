package wsconn

import (
	"github.com/weftsync/weft/internal/driver"
	"github.com/weftsync/weft/internal/memory/budget"
)

// WithBudget gives a server a budget of its own, whatever its rooms have.
func WithBudget(b *budget.Budget, c Config) Config {
	c.env = driver.NewEnv("", b)
	return c
}
