package budget

import (
	"runtime"
	"runtime/metrics"
	"time"
)

// Thresholds for live memory, in percent of the limit. Above scarcePercent, slow consumers should be
// closed. Above fullPercent, new clients should be refused. The garbage collector needs the rest.
const (
	scarcePercent = 60
	fullPercent   = 85
)

// Look samples memory use and reports whether the figure is new, that is, whether a GC cycle has
// finished since the last call.
func (b *Budget) Look() (fresh bool) {
	if b == nil {
		return false
	}
	b.sample()
	return b.unseen.Swap(false)
}

func (b *Budget) sample() {
	s := []metrics.Sample{
		{Name: "/gc/cycles/total:gc-cycles"},
		{Name: "/gc/heap/live:bytes"},
		{Name: "/memory/classes/heap/stacks:bytes"},
	}
	b.sampling.Lock()
	defer b.sampling.Unlock()
	metrics.Read(s)
	b.live.Store(int64(s[1].Value.Uint64() + s[2].Value.Uint64()))
	if b.collected.Swap(s[0].Value.Uint64()) != s[0].Value.Uint64() {
		b.counted.Store(b.totalKept())
		b.unseen.Store(true)
	}
}

// Collect runs a GC cycle and samples its result. [Budget.Look] alone overestimates if memory was
// released after the last cycle began. Collect does nothing until Look has seen a cycle, since no
// later sample might replace its own.
func (b *Budget) Collect() {
	if b == nil || b.collected.Load() == 0 {
		return
	}
	before := b.totalKept()
	runtime.GC()
	b.Look()
	b.sampling.Lock()
	defer b.sampling.Unlock()
	b.counted.Store(max(before, b.counted.Load())) // a cycle keeps what was live when it began
}

// Recheck is [Budget.Collect] for a caller that is about to refuse something, and reports whether it has collected. After
// a large request, the last GC may have seen memory that is long free, and an idle process starts no other. Rechecks take
// at most a tenth of the time.
func (b *Budget) Recheck() bool {
	const minInterval, timeShare = 500 * time.Millisecond, 10
	if b == nil || b.collected.Load() == 0 || !b.rechecking.TryLock() {
		return false
	}
	defer b.rechecking.Unlock()
	began := time.Now()
	if began.Before(b.nextRecheck) {
		return false
	}
	b.Collect()
	b.nextRecheck = began.Add(max(minInterval, timeShare*time.Since(began)))
	return true
}

func (b *Budget) totalKept() (n int64) {
	for what := range Indexes {
		n += b.kept[what].Load()
	}
	return n
}

// inUse returns the live bytes as of the last GC adjusted by the calls to Keep since.
func (b *Budget) inUse() int64 {
	return max(0, b.live.Load()+b.totalKept()-b.counted.Load()) + b.kept[Indexes].Load()
}

// Live is how many bytes were in use when [Budget.Look] was last called.
func (b *Budget) Live() int64 {
	if b == nil {
		return 0
	}
	return b.live.Load()
}

// Excess returns by how many bytes memory use exceeds the level at which nothing should be buffered
// for slow consumers.
func (b *Budget) Excess() int64 {
	if b == nil {
		return 0
	}
	return max(0, b.inUse()-b.limit/100*scarcePercent)
}

// Fits reports whether there is enough memory to keep n more bytes. n is capped at a quarter of the
// limit; otherwise a small process could never open a large document.
func (b *Budget) Fits(n int) bool { return b.shortfall(n, fullPercent) == 0 }

// Spares is like Fits for work that no client is waiting on. It leaves headroom for new clients.
func (b *Budget) Spares(n int) bool { return b.shortfall(n, scarcePercent) == 0 }

// CouldSpare reports whether [Budget.Spares] would hold in an idle process, for a request that itself holds some bytes.
func (b *Budget) CouldSpare(held, n int) bool {
	return b == nil || int64(held)+min(int64(n), b.limit/4) <= b.MaxSpare()
}

// MaxSpare returns the bytes that an idle process can spare, or 0 if there is no limit.
func (b *Budget) MaxSpare() int64 {
	if b == nil {
		return 0
	}
	return b.limit/100*scarcePercent - b.idle()
}

func (b *Budget) shortfall(n int, percent int64) int64 {
	if b == nil {
		return 0
	}
	return max(0, b.inUse()+min(int64(n), b.limit/4)-b.limit/100*percent)
}

// Full reports whether there is too little memory left for new clients.
func (b *Budget) Full() bool { return b != nil && b.inUse() > b.limit/100*fullPercent }

// Short messages are accepted however little memory is left, but they add up. While the budget is
// full, a session may therefore add only 1/growthShare of what is left below ceilingPercent percent of
// the limit, or minGrowth bytes. The share shrinks as memory fills, so the sessions that add most
// are stopped first, and together they stay below the ceiling.
const (
	ceilingPercent = 110
	growthShare    = 256
	minGrowth      = 16 << 10
)

// Growth is how many bytes of documents and presence a session has added since the budget became
// full.
type Growth int64

// Grew adds n bytes, which may be negative, to a session's growth. It reports whether the session
// has outgrown its share and must be closed.
func (b *Budget) Grew(g *Growth, n int) (tooMuch bool) {
	if !b.Full() {
		*g = 0
		return false
	}
	*g = max(0, *g+Growth(n))
	return n > 0 && int64(*g) > max(minGrowth, (b.limit/100*ceilingPercent-b.inUse())/growthShare)
}
