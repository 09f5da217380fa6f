package roomhttp

import (
	"bytes"
	"context"
	"encoding/json/jsontext"
	"errors"
	"net/http"
	"slices"

	"github.com/weftsync/weft/internal/engine/document"
	"github.com/weftsync/weft/internal/memory/budget"
	"github.com/weftsync/weft/internal/memory/cost"
	"github.com/weftsync/weft/internal/text/setting"
	"github.com/weftsync/weft/room"
)

// A request reserves the process's memory before each step that allocates in proportion to its input or its room; see
// package cost.

// mayLackMemory reports whether an operation may be refused because it does not fit. An operator must be able to back up,
// to load and to remove whatever is stored.
func (o *operation) mayLackMemory() bool {
	return o.method != http.MethodDelete && !slices.Contains([]string{"exportRoom", "pruneFiles", "warmArchive"}, o.id)
}

// beginClaim is [cost.Begin] for a request.
func (a *api) beginClaim(x *exchange) (_ context.Context, end func()) {
	ctx, end := cost.Begin(x.r.Context(), a.env.Memory, func() int {
		if x.target == "" || x.target == x.room {
			return a.driven.Resident(x.room)
		}
		return a.driven.Resident(x.room) + a.driven.Resident(x.target)
	})
	cost.Hold(ctx, int(a.partitionBytes()))
	return ctx, end
}

// partitionBytes returns what a cluster's node keeps even when it is idle.
func (a *api) partitionBytes() int64 {
	if a.driven.Peers == nil {
		return 0
	}
	return min(12<<20, a.env.Memory.Limit()/8)
}

// maxRoomMemory returns the value of [apiv1.MaxRoomMemory] for a memory limit, which may be that of a room's owner.
func (a *api) maxRoomMemory(limit int64) int64 {
	// A room that is any larger leaves no memory for its last parts.
	resident := (budget.New(limit).MaxSpare() - a.partitionBytes()) * 9 / 10
	if _, err := a.config.Host.History(); err != nil && a.driven.Cluster == nil {
		limit += limit / 3 // a data folder is read only while the room is not in memory
	}
	return min(limit, 3*resident)
}

// reserve is [cost.Reserve] for a step that holds nothing but the body.
func (x *exchange) reserve(bytes int) error { return cost.Reserve(x.r.Context(), 0, bytes) }

// hold notes a document that the request keeps until it ends. s may be nil.
func (x *exchange) hold(s *room.Snapshot) {
	if s != nil {
		cost.Hold(x.r.Context(), document.ResidentMemoryOf(s))
	}
}

// dropBody ends a part of the hold on a document's body, which is garbage once it is parsed. The rest stays as a margin for
// what a new room goes on to take. Timestamps need none, since they take much text and little memory. So a room's export fits
// where its state alone fits, or nearly.
func (x *exchange) dropBody(text []byte) {
	if len(text) > cost.Small && cost.Applies(x.r.Context()) {
		cost.Hold(x.r.Context(), -min(len(text), 2*cost.OfDocument(text).TimestampBytes()))
	}
}

// reserveDocument reserves the memory to parse a document that is to stay in memory.
func (a *api) reserveDocument(x *exchange, text []byte) error {
	if err := x.reserve(cost.OfDocument(text).ParseAny()); err != nil {
		return err
	}
	return a.fits(x, 0, len(text))
}

// reserveRestore is [api.reserveDocument] for a [Restore], whose keys are held until the request ends.
func (a *api) reserveRestore(x *exchange, text []byte) error {
	parse, keys := 0, 0
	_ = members(text, func(name string, value jsontext.Value) error { // readRestore reports the error
		if name == "document" {
			parse += cost.OfDocument(value).ParseAny()
		} else {
			keys += cost.Key*bytes.Count(value, []byte(",")) + keyCopies*len(value)
		}
		return nil
	})
	if err := x.reserve(parse + keys); err != nil {
		return err
	}
	cost.Hold(x.r.Context(), keys/2) // the rest is for the answer
	return a.fits(x, 0, len(text))
}

// keyCopies is how often the text of a restore's keys is in memory.
const keyCopies = 8

// readSteps parses a JSON Patch, once there is memory for its values.
func readSteps(x *exchange, text []byte) ([]step, error) {
	const perName = 32 // in a path
	paths := perName * bytes.Count(text, []byte("/"))
	if err := x.reserve(cost.Tree(text) + paths); err != nil {
		return nil, err
	}
	cost.Hold(x.r.Context(), paths)
	return parseSteps(text)
}

// patchesWithin is [patchesOf] within the memory of the request.
func patchesWithin(ctx context.Context, steps []step, snapshot []byte) ([]byte, error) {
	taken := 2*cost.Tree(snapshot) + 2*len(snapshot) // the result grows by copying
	for i := range steps {
		taken += cost.Tree(steps[i].Value) + 2*len(steps[i].Value)
	}
	if err := cost.Reserve(ctx, len(snapshot), taken); err != nil {
		return nil, err
	}
	spare := 0
	return patchesOf(steps, snapshot, func(bytes int) error {
		if spare -= bytes; spare >= 0 {
			return nil
		}
		held := taken
		spare = max(cost.Small, held/4) // one reservation serves many small copies
		taken += bytes + spare
		return cost.Reserve(ctx, held, bytes+spare)
	})
}

// fits returns an error if there is not enough memory to keep size more bytes, for a request that holds some bytes
// besides its body. Small sizes are accepted as long as new clients are.
func (a *api) fits(x *exchange, held, size int) error {
	b := a.env.Memory
	spares := func() bool { return b.Spares(size) || size <= shortBody && !b.Full() }
	switch {
	case spares(), b.Recheck() && spares():
		return nil
	case b.CouldSpare(cost.Held(x.r.Context())+held, size):
		return budget.ErrShort
	}
	return &budget.TooLargeError{Limit: b.Limit()}
}

// memoryProblem returns the response for a request that does not fit, or nil if err is another error.
func (a *api) memoryProblem(err error) *Problem {
	if never, ok := errors.AsType[*budget.TooLargeError](err); ok {
		p := problem(http.StatusRequestEntityTooLarge, "%s: raise %s, or ask for less at once; nothing has changed", never.Error(), a.spell(setting.MemoryLimit))
		p.maxRoomMemory = a.maxRoomMemory(never.Limit)
		return p
	}
	if !errors.Is(err, budget.ErrShort) {
		return nil
	}
	a.driven.EvictIdle() // for the caller's next try
	return problem(http.StatusServiceUnavailable, "%s; try again later", budget.ErrShort)
}
