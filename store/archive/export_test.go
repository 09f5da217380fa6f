package archive

import (
	"time"
)

const MaxListed = maxListed

func (a *Archive) SetClock(now func() time.Time) { a.now = now }
