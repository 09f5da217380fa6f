package driver

import (
	"cmp"
	"log/slog"

	"github.com/weftsync/weft/internal/flow"
	"github.com/weftsync/weft/internal/memory/budget"
	"github.com/weftsync/weft/internal/observe/journal"
	"github.com/weftsync/weft/internal/observe/overload"
	"github.com/weftsync/weft/internal/observe/trace"
	"github.com/weftsync/weft/internal/storage/filestore"
	"github.com/weftsync/weft/internal/text/setting"
)

// Env is what all parts of one node share. Its host owns it, and sockets, files and the API take it from [Host]. Its
// fields are set before any part runs.
type Env struct {
	Memory   *budget.Budget // nil if no limit is known
	CPU      *flow.CPU      // for all heavy computation
	Load     *overload.Gauge
	Journal  *journal.Journal
	Spans    trace.Recorder // nil if tracing is off
	Tracer   trace.Tracer
	Requests Requests
	Spelling setting.Spelling
	// SeparateFiles has the files of rooms whose storage cannot keep them. It may be nil.
	SeparateFiles *filestore.Store
}

// NewEnv returns the environment of a node. memory may be nil.
func NewEnv(node string, memory *budget.Budget) *Env {
	return &Env{Memory: memory, CPU: flow.NewCPU(flow.HalfOfProcessors()), Load: new(overload.Gauge), Journal: journal.New(node)}
}

// NoteRefusal records that a room stays closed for lack of memory, and logs that now and then.
func (e *Env) NoteRefusal(log *slog.Logger, room string) {
	if e.Memory.NoteRefusal() {
		log.Warn(e.Spelling.Sprintf("no memory left for more rooms, so their clients are refused; add nodes, or give this node more memory and raise %s", setting.MemoryLimit), "room", room)
	}
}

// Given is embedded in a public config, so that [Within] can give it an environment.
type Given struct{ env *Env }

func (g *Given) give(env *Env) { g.env = env }

// Within returns a config whose host has the given environment.
func Within[C any, P interface {
	*C
	give(*Env)
}](env *Env, config C) C {
	P(&config).give(env)
	return config
}

// SpellingOf returns the spelling of the environment that was given, or else that of flags.
func SpellingOf(g Given) setting.Spelling { return cmp.Or(g.env, new(Env)).Spelling }

// EnvOf returns the environment that was given, or else a new one with the process's memory limit.
func EnvOf(g Given, node string) *Env {
	if g.env != nil {
		return g.env
	}
	env := NewEnv(node, budget.New(budget.ProcessLimit(0)))
	env.Spelling = setting.OfBuildingBlocks
	return env
}
