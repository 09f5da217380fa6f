package room

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/semaphore"
	"golang.org/x/time/rate"

	"github.com/weftsync/weft/internal/driver"
	"github.com/weftsync/weft/internal/engine"
	"github.com/weftsync/weft/internal/flow"
	"github.com/weftsync/weft/internal/memory/budget"
	"github.com/weftsync/weft/internal/observe/journal"
	"github.com/weftsync/weft/internal/storage"
	"github.com/weftsync/weft/internal/storage/writebehind"
	"github.com/weftsync/weft/internal/wire"
	"github.com/weftsync/weft/room/history"
	"github.com/weftsync/weft/room/protocol"
)

// Config configures a manager. The zero value keeps rooms in memory and uses the defaults below. The manager keeps to
// GOMEMLIMIT, or else to three quarters of the container's or the machine's memory.
type Config struct {
	// Storage persists the rooms. If it is nil, rooms live only in memory and are lost when they
	// close.
	Storage Storage
	// WAL switches the write-ahead log on, with which a crash loses no change that a client has heard of. It is
	// [WALInStorage], or the path of a folder that only this manager uses. PerRoom cannot change it. See
	// [Manager.OpenWAL].
	WAL string
	// EphemeralWAL says that the log's disk may be lost with the process, as in a container without a volume. No client
	// resends a backend's change, so such a change then waits for the room's save. PerRoom cannot change it.
	EphemeralWAL bool
	// SaveInterval is how long after a change a room is saved. Rooms are saved whole, so a large
	// room waits at least one second per 32 MiB. Default 2s, and a minute with WAL.
	SaveInterval time.Duration
	// SavesAtOnce limits concurrent background saves. Default 2, which leaves disk and CPU capacity
	// for clients; network storage may need more.
	SavesAtOnce int
	// MaxSaves, if set, takes the place of SavesAtOnce, and also limits the saves that a caller waits for, as in
	// [Manager.CloseAll]. Otherwise twice as many of those may run, and at least 16.
	MaxSaves int
	// StorageTimeout bounds one load or save. Default 30s.
	StorageTimeout time.Duration
	// IdleTimeout is how long a room without sessions stays in memory.
	// Default 60s.
	IdleTimeout time.Duration
	// AuthorizeTimeout bounds one token refresh. Default 10s.
	AuthorizeTimeout time.Duration
	// MaxWaitingBytes bounds the bytes queued for one session while a large diff is built. A
	// session that exceeds it is closed as a slow consumer and gets a diff when it reconnects.
	// Default 8 MiB.
	MaxWaitingBytes int
	// DrainRate is the number of sockets closed per second when [Manager.SetState] drains the node.
	// Default 1000.
	DrainRate int
	// Limits bounds what a room holds.
	Limits Limits
	// Logger receives messages for operators; nil disables logging, except that [slog.Default] learns why
	// rooms cannot be loaded.
	Logger *slog.Logger
	// Timings receives latency measurements.
	Timings Timings

	// A room's callbacks are called one at a time, in event order, and may use the room. Slow ones
	// hold up no client, unless they fall a thousand calls behind: then the room's clients wait until they
	// catch up. [Manager.CloseAll] waits for them.

	// OnSessionJoined and OnSessionRemoved, if set, are called after a session joins or leaves.
	OnSessionJoined  func(SessionAdded)
	OnSessionRemoved func(SessionRemoved)
	// OnDocumentPatch, if set, is called after a document has changed, also by the creation or
	// deletion of its room.
	OnDocumentPatch func(DocumentPatch)
	// OnTokenRefresh, if set, authorizes a session whose client sends a new token. Returning an
	// error refuses the token and closes the session; if the error has a ClientReason() string
	// method, its result is sent to the client. A timeout or an error wrapping [ErrUndecided] is
	// not a refusal. If OnTokenRefresh is nil, new tokens are ignored.
	OnTokenRefresh func(TokenRefresh) (Grant, error)

	// Notices, if set, stores events of interest to a backend; see [Notice].
	Notices NoticeLog
	// NoticeInterval is the minimum time between a room's document change notices. Default 5s.
	NoticeInterval time.Duration

	// Rules, if set, says what documents and presence may hold. It applies after FilterPatch, and PerRoom
	// cannot change it.
	Rules *Rules
	// FilterPatch, if set, vets every change that a session makes to a document.
	FilterPatch PatchFilter

	// PerRoom, if set, may adjust a room's config before the room is loaded, for example to use
	// different storage or callbacks. It must not set PerRoom.
	PerRoom func(room string, c *Config)

	given
	env     *driver.Env
	storage *storage.Description
}

type (
	given = driver.Given
	plain = driver.Plain
)

func (c Config) withDefaults() Config {
	if c.WAL != "" {
		c.SaveInterval = cmp.Or(c.SaveInterval, time.Minute)
	}
	c.SaveInterval = cmp.Or(c.SaveInterval, 2*time.Second)
	c.SavesAtOnce = cmp.Or(c.MaxSaves, c.SavesAtOnce, 2)
	c.StorageTimeout = cmp.Or(c.StorageTimeout, 30*time.Second)
	c.IdleTimeout = cmp.Or(c.IdleTimeout, time.Minute)
	c.AuthorizeTimeout = cmp.Or(c.AuthorizeTimeout, 10*time.Second)
	c.MaxWaitingBytes = cmp.Or(c.MaxWaitingBytes, driver.DefaultMaxWaitingBytes)
	c.DrainRate = cmp.Or(c.DrainRate, driver.DefaultDrainRate)
	c.NoticeInterval = cmp.Or(c.NoticeInterval, 5*time.Second)
	c.Limits = c.Limits.WithDefaults()
	c.storage = storage.Describe(c.Storage)
	c.Logger = cmp.Or(c.Logger, slog.New(slog.DiscardHandler))
	return c
}

// Limits bounds what one room may hold. The zero value means the defaults, which its method
// WithDefaults fills in. Its fields are:
//
//	protocol.Limits
//	// MaxDocumentBytes is the approximate limit on a document's memory use. A patch that
//	// exceeds it closes its sender with 1008. Default 256 MiB.
//	MaxDocumentBytes int
//	// MaxPresenceBytes is the same for the presence of one client. Default 4 MiB.
//	MaxPresenceBytes int
//	// MaxSessions limits the number of sessions in a room. Default 10,000.
//	MaxSessions int
//	// TombstoneTTL is how long a deleted component's tombstone is still sent to clients new
//	// to the room. By default that is forever. Set it only if no page starts with components
//	// of its own (initialState): such a page keeps showing those whose deletion it is not sent.
//	TombstoneTTL time.Duration
type Limits = engine.Limits

// Manager holds the live rooms of one process. It loads each room once, however many callers
// request it, and evicts it when idle. It has all methods of [Host], and is safe for concurrent use.
type Manager struct {
	plain
	history *history.History // nil without an archive
	config  Config
	inbound *driver.Inbound
	stats   stats
	cpu     *flow.CPU
	// savers and flushers limit background saves, and saves that a caller waits for.
	savers, flushers *flow.Limit
	wal              nodeLog
	gated            gatedRooms
	nodeState        requestedState
	idle             idleRooms
	deletionLoads    *semaphore.Weighted   // in bytes; see deletion.go
	noLogger         bool                  // the config has no Logger
	loadErr          atomic.Pointer[error] // of the last load; nil if it succeeded
	loadFailureLog   rate.Sometimes        // rate-limits logging of load failures, since clients keep retrying

	ctx    context.Context // ends when the manager has closed
	cancel context.CancelFunc
	tasks  sync.WaitGroup // goroutines and timers of the manager and its rooms

	calling sync.Map // the [*callbacks] whose goroutine runs

	heldBytes   atomic.Int64    // see maxHeldBytes
	serving     context.Context // ends when the manager begins to close
	stopServing context.CancelFunc

	jitter      func(limit time.Duration) time.Duration // jitter: how early a save starts
	logPause    func() time.Duration                    // between two writes to a folder; tests stall the log here
	beforeApply func(*wire.Message)                     // tests break the engine here

	mu        sync.Mutex // taken after a room's lock, so that a busy room cannot block the others
	rooms     map[string]*loading
	infoCache map[string]cachedInfo // see list.go
	closed    bool
}

// loading is a room that is loaded or being loaded.
type loading struct {
	purpose purpose
	done    chan struct{} // closed when room or err is set
	room    *Room
	err     error
}

// maxConcurrentFlushes limits concurrent saves that a caller waits for, such as at shutdown. It is enough
// to keep a disk busy without using a thread per room.
const maxConcurrentFlushes = 16

// NewManager returns a manager without rooms.
func NewManager(c Config) *Manager {
	m := newManager(c)
	m.start()
	return m
}

func newManager(c Config) *Manager {
	noLogger := c.Logger == nil
	c = c.withDefaults()
	c.env = driver.EnvOf(c.given, "")
	c.env.Journal.Note(journal.Entry{Kind: journal.Node, Cause: "joined"})
	m := &Manager{
		config:         c,
		noLogger:       noLogger,
		rooms:          map[string]*loading{},
		cpu:            c.env.CPU,
		savers:         saveSlots(c.SavesAtOnce),
		flushers:       saveSlots(max(maxConcurrentFlushes, 2*c.SavesAtOnce)),
		deletionLoads:  semaphore.NewWeighted(c.env.Memory.Limit() / deletionLoadShare),
		loadFailureLog: rate.Sometimes{First: 5, Interval: time.Second},
		jitter:         func(limit time.Duration) time.Duration { return rand.N(limit + 1) },
	}
	m.logPause = func() time.Duration { return c.env.Load.Level().Log }
	if c.MaxSaves > 0 {
		m.flushers = m.savers
	}
	m.ctx, m.cancel = context.WithCancel(context.Background())
	m.serving, m.stopServing = context.WithCancel(m.ctx)
	m.inbound = driver.NewInbound(m.ctx, m.inboundConfig(c))
	m.plain, m.history = m.Driver(), m.newHistory()
	return m
}

// start begins the work that a manager does by itself.
func (m *Manager) start() {
	m.wal.start(m)
	if m.config.Notices != nil {
		m.tasks.Go(m.resumeNotices)
	}
	m.config.storage.Rollbacks(writebehind.Notify{WentBack: m.markAllChanged})
}

func (m *Manager) inboundConfig(c Config) driver.InboundConfig {
	return driver.InboundConfig{
		FilterPatch: c.FilterPatch, Limits: c.Limits.Limits, AuthorizeTimeout: c.AuthorizeTimeout,
		Logger: c.Logger, Violations: &m.stats.Violations, CPU: m.cpu, Rules: m.config.Rules, Journal: c.env.Journal,
	}
}

// sharesInbound reports whether a room with its own config can use the manager's Inbound.
func (m *Manager) sharesInbound(c Config) bool {
	return c.FilterPatch == nil && m.config.FilterPatch == nil && c.Limits.Limits == m.config.Limits.Limits &&
		c.AuthorizeTimeout == m.config.AuthorizeTimeout && c.Logger == m.config.Logger
}

// Room returns a room, loading it if necessary. It may return [ErrClosed], [ErrNoMemory] or an error from the
// context or storage. A room that fails to load is not opened, and the next call retries.
func (m *Manager) Room(ctx context.Context, id string) (*Room, error) {
	return m.room(ctx, id, toOpen)
}

func (m *Manager) room(ctx context.Context, id string, why purpose) (*Room, error) {
	m.mu.Lock()
	if m.closed {
		m.mu.Unlock()
		return nil, ErrClosed
	}
	l := m.rooms[id]
	if l == nil {
		l = &loading{done: make(chan struct{}), purpose: why}
		m.rooms[id] = l
		m.tasks.Go(func() { m.load(id, l) })
	}
	if l.room == nil {
		defer budget.Rest(ctx)()
	}
	m.mu.Unlock()
	if !flow.Until(ctx, l.done) {
		return nil, fmt.Errorf("load room %q: %w", id, ctx.Err())
	}
	if why != toOpen && l.purpose == toOpen && errors.Is(l.err, ErrNoMemory) { // another caller began that load
		return m.room(ctx, id, why)
	}
	if l.err != nil {
		return nil, l.err
	}
	if l.room.mayBeOutdated() && m.evict(l.room) {
		return m.room(ctx, id, why)
	}
	l.room.touch()
	return l.room, nil
}

// Connect adds a session to a room, loading the room if necessary. It returns the same errors as
// [Manager.Room] and [Room.Connect].
func (m *Manager) Connect(ctx context.Context, id string, o ConnectOptions) (Session, error) {
	for {
		if err := m.dropIfGone(ctx, id, true); err != nil {
			return nil, err
		}
		r, err := m.Room(ctx, id)
		if err != nil {
			return nil, err
		}
		s, err := r.Connect(o)
		if !errors.Is(err, ErrClosed) || errors.Is(err, driver.ErrDrained) {
			return s, err
		}
		// The room was evicted in the meantime. The next call reloads it or finds the manager
		// closed.
	}
}

// Existing returns a room if it is in memory.
func (m *Manager) Existing(id string) (*Room, bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	l := m.rooms[id]
	if l == nil || l.room == nil {
		return nil, false
	}
	return l.room, true
}

// RoomIDs lists the rooms in memory, sorted.
func (m *Manager) RoomIDs() []string {
	var ids []string
	for _, r := range m.live() {
		ids = append(ids, r.id)
	}
	slices.Sort(ids)
	return ids
}

func (m *Manager) live() []*Room {
	m.mu.Lock()
	defer m.mu.Unlock()
	var rooms []*Room
	for l := range maps.Values(m.rooms) {
		if l.room != nil {
			rooms = append(rooms, l.room)
		}
	}
	return rooms
}

// CloseRoom closes a room's sockets, then saves and evicts it. If saving fails, the room stays in
// memory and open, and CloseRoom returns the error. It also stays if it is used again meanwhile.
func (m *Manager) CloseRoom(ctx context.Context, id string) error {
	r, ok := m.Existing(id)
	if !ok {
		return nil
	}
	r.disconnectAll(protocol.CloseNormal)
	if err := r.Flush(ctx); err != nil {
		return err
	}
	if err := r.readBack(ctx); err != nil {
		return err
	}
	m.evict(r)
	return nil
}

// evict removes a room from memory, unless it is in use or has unsaved changes.
func (m *Manager) evict(r *Room) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	m.mu.Lock()
	defer m.mu.Unlock()
	if r.closed || len(r.order) > 0 || r.awaitsDeletionLocked() || !r.mayLeaveLocked() {
		if !r.closed {
			r.saver.behind.Stay()
		}
		return false
	}
	r.flushChangesLocked()
	r.closed = true
	r.releaseResourcesLocked()
	m.stop(r.idle)
	m.stop(r.counting)
	m.stop(r.saver.timer)
	delete(m.rooms, r.id)
	return true
}
