package driver

import (
	"context"
	"errors"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/time/rate"

	"github.com/weftsync/weft/internal/engine"
	"github.com/weftsync/weft/internal/engine/request"
	"github.com/weftsync/weft/internal/engine/rules"
	"github.com/weftsync/weft/internal/flow"
	"github.com/weftsync/weft/internal/observe/journal"
	"github.com/weftsync/weft/internal/wire"
)

// Inbound handles the messages that sessions send, wherever their rooms are. It parses messages,
// closes sessions that send malformed ones, and reauthorizes sessions. Rooms use it, and so does a
// cluster node for sessions in rooms that other nodes own. It is safe for concurrent use.
type Inbound struct {
	ctx     context.Context
	config  InboundConfig
	parsers sync.Pool
	// These rate-limit the logging of malformed messages, refused tokens and unknown roles, because
	// clients reconnect and send them again.
	malformed, refusals, unknownRoles rate.Sometimes
}

// InboundConfig configures an [Inbound]. All fields are required unless noted.
type InboundConfig struct {
	Limits           wire.Limits
	AuthorizeTimeout time.Duration
	Logger           *slog.Logger
	Violations       *atomic.Int64 // counts malformed messages
	// FilterPatch is as in room.Config. It may be nil.
	FilterPatch PatchFilter
	// Rules and Journal may be nil.
	Rules   *rules.Rules
	Journal *journal.Journal
	// CPU limits the parsing of long messages.
	CPU *flow.CPU
}

// InboundSession is a session as an [Inbound] sees it.
type InboundSession interface {
	// Describe returns the room, session and client ids.
	Describe() (roomID, session, client string)
	// Info describes the session. It returns an error if the session has left.
	Info() (engine.SessionInfo, error)
	// Handle handles a message that arrived at time came, and reports whether the session accepted
	// it. m is valid only during the call.
	Handle(m *wire.Message, came time.Time) bool
	// Regrant changes the session's grant and reports whether the session is still in the room.
	Regrant(g engine.Grant) bool
	// Refuse closes the session's socket and removes the session.
	Refuse(c wire.Close)
	// Go runs a task that the session's room or node waits for before shutting down. If the session
	// has left, Go does nothing and returns false.
	Go(task func()) bool
}

// RequestSender is an [InboundSession] that can send its room a request whose answer is of no interest. It is an
// interface of its own because embedders may implement the other.
type RequestSender interface{ SendRequest(r *request.Request) }

// RemoteSession is an [InboundSession] whose room may be on another node, so that its Info may lag.
type RemoteSession interface {
	// SyncGrant waits until Info reflects every change to the grant that was made before the call.
	// It fails rather than wait for long.
	SyncGrant(ctx context.Context) error
}

// NewInbound returns an Inbound whose authorizations are canceled when ctx ends.
func NewInbound(ctx context.Context, c InboundConfig) *Inbound {
	in := &Inbound{ctx: ctx, config: c}
	in.malformed, in.refusals = rate.Sometimes{First: 5, Interval: time.Second}, rate.Sometimes{First: 5, Interval: time.Second}
	in.unknownRoles = rate.Sometimes{First: 5, Interval: time.Minute}
	in.parsers.New = func() any { return wire.NewParser(c.Limits) }
	return in
}

// longMessage is the length at which a message must wait for the CPU.
const longMessage = 16 << 10

func (in *Inbound) parse(s InboundSession, p *wire.Parser, text []byte) (*wire.Message, error) {
	if len(text) >= longMessage {
		defer in.acquireCPU(s, len(text))()
	}
	return p.Parse(text)
}

// acquireCPU waits until a session's long message may use the CPU. It does not give up: the message must be handled
// even during a shutdown.
func (in *Inbound) acquireCPU(s InboundSession, size int) (end func()) {
	room, _, _ := s.Describe()
	job := flow.Work(room, size)
	_ = in.config.CPU.Acquire(context.Background(), job)
	return func() { in.config.CPU.Release(job) }
}

// closeGrantUnknown is sent before the ack, so the client sends its message again.
var closeGrantUnknown = wire.Close{Code: wire.CodeTryLater, Reason: "the session's permission could not be confirmed; reconnect later"}

// shorten returns the text to parse in place of a very long message. A reader's, such as a page's whole initial state,
// is shortened first: the socket handler has reserved no memory for parsing it.
func (in *Inbound) shorten(s InboundSession, parser *wire.Parser, text []byte) []byte {
	if info, err := s.Info(); err != nil {
		return nil // the session has left
	} else if info.Permission == engine.ReadWrite {
		return in.withoutInternal(s, text)
	}
	if !in.isReader(s) {
		s.Refuse(closeGrantUnknown)
		return nil
	}
	defer in.acquireCPU(s, len(text))()
	return parser.Skim(text)
}

// Intake is what an [Inbound] keeps for one session.
type Intake struct {
	Refresher
	// The session's reader owns these.
	reminder   reminder
	identified identified
	module     bool // the client has announced the browser module
}

// Receive parses and handles one message from a session. It does not retain text. If the message is
// for the room and the session accepts it, Receive returns the text, as rewritten by the filter if
// there is one. Otherwise it returns nil.
func (in *Inbound) Receive(s InboundSession, x *Intake, text []byte) (taken []byte) {
	came := time.Now()
	parser := in.parsers.Get().(*wire.Parser)
	if len(text) > wire.LongestParsed {
		text = in.shorten(s, parser, text)
	} else {
		text = in.withoutInternal(s, text)
	}
	m, err := in.parse(s, parser, text)
	if err == nil && m.Kind != wire.AuthRefresh && m.Kind != wire.Ignored {
		x.module = x.module || m.Module
		text, m, err = in.screen(s, parser, text, m)
		if set := rules.Current(in.config.Rules); err == nil && set != nil {
			text, m, err = in.applyRules(s, x, set, parser, text, m)
		}
	}
	switch violation, invalid := errors.AsType[*wire.Violation](err); {
	case invalid:
		violations := in.config.Violations.Add(1)
		in.malformed.Do(func() {
			roomID, session, _ := s.Describe()
			in.config.Logger.Info("a message is malformed; its sender is disconnected", "room", roomID, "session", session, "at", violation.Member, "count", violations)
		})
		s.Refuse(violation.Close())
	case m.Kind == wire.AuthRefresh:
		x.refresh(in, s, m.Token)
	case m.Kind != wire.Ignored:
		if x.reminder.note(s, m); s.Handle(m, came) {
			taken = text
		}
	}
	parser.Done()
	in.parsers.Put(parser)
	return taken
}

// TokenRefresh is a client's request to be reauthorized.
type TokenRefresh struct {
	// Context ends when the manager or node closes or the authorization times out. After that, the
	// result is ignored and nothing waits for it.
	Context context.Context
	Room    string
	Session string
	Client  string
	// Token is what the client sent, perhaps empty. It must not be logged.
	Token string
}

// Refresher reauthorizes one session. It runs one authorization at a time; if several tokens arrive
// in the meantime, only the last is used.
type Refresher struct {
	// Authorize is called to get a new grant; if it is nil, tokens are ignored. It is set before
	// the session receives anything.
	Authorize func(TokenRefresh) (engine.Grant, error)

	bearer atomic.Pointer[bearer] // nil without rules

	mu         sync.Mutex // taken before any lock of the session's room or node
	running    bool
	attempts   int32 // attempts with the token being retried
	next       *string
	retryTimer *time.Timer // retries an undecided token; nil if there is none
}

// ErrUndecided is wrapped by an authorizer's error when it could not reach a decision, for example
// because it is down. This is not a refusal: the session keeps its grant until it expires, and the
// token is retried.
var ErrUndecided = errors.New("the authorizer could not decide")

// authorizeBackoff spaces the retries of an undecided token.
var authorizeBackoff = flow.Backoff{First: time.Second, Max: 30 * time.Second, Early: 0.5}

// MaxToken is the maximum size of a new token in bytes. A token may be held while it waits, and a
// message could carry megabytes.
const MaxToken = 16 << 10

var closeLongToken = wire.PolicyViolation("token is too long; send one of at most 16 KiB")

// refresh authorizes a session with a new token and changes its grant, or closes
// it if the token is refused.
func (r *Refresher) refresh(in *Inbound, s InboundSession, token string) {
	if r.Authorize == nil {
		return
	}
	if len(token) > MaxToken {
		in.refuseToken(s, closeLongToken)
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.cancelRetryLocked()
	if r.running {
		r.next = &token
		return
	}
	r.running = s.Go(func() { r.run(in, s, token) })
}

// cancelRetryLocked cancels a pending token retry.
func (r *Refresher) cancelRetryLocked() {
	if r.retryTimer != nil {
		r.retryTimer.Stop()
	}
	r.retryTimer, r.attempts = nil, 0
}

// scheduleRetry retries a token after a delay, unless a newer token has arrived or the session has left by then.
func (r *Refresher) scheduleRetry(in *Inbound, s InboundSession, token string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.next != nil {
		return
	}
	r.attempts++
	var timer *time.Timer
	timer = time.AfterFunc(authorizeBackoff.Delay(int(r.attempts)), func() {
		r.mu.Lock()
		defer r.mu.Unlock()
		if r.retryTimer == timer && !r.running {
			r.running = s.Go(func() { r.run(in, s, token) })
		}
	})
	r.retryTimer = timer
}

// run authorizes tokens until none is pending or the session is gone.
func (r *Refresher) run(in *Inbound, s InboundSession, token string) {
	for {
		stays := r.authorize(in, s, token)
		r.mu.Lock()
		next := r.next
		r.next = nil
		r.running = next != nil && stays
		alreadyRunning := r.running
		r.mu.Unlock()
		if !alreadyRunning {
			return
		}
		token = *next
	}
}

// authorize calls the authorizer once and applies the result. It reports whether the session stays
// open.
func (r *Refresher) authorize(in *Inbound, s InboundSession, token string) bool {
	t := TokenRefresh{Token: token}
	t.Room, t.Session, t.Client = s.Describe()
	grant, err := r.callAuthorizer(in, t)
	if err == nil && !grant.Permission.Valid() {
		err = errors.New("the authorizer granted no valid permission")
	}
	if errors.Is(err, ErrUndecided) || errors.Is(err, context.DeadlineExceeded) {
		in.config.Logger.Debug("a token refresh could not be checked; the session keeps its permissions until they expire", "room", t.Room, "session", t.Session)
		r.scheduleRetry(in, s, token)
		return true
	}
	if err != nil {
		in.refuseToken(s, wire.PolicyViolation(ClientReason(err)))
		return false
	}
	r.mu.Lock()
	r.cancelRetryLocked()
	r.mu.Unlock()
	grant.Subject = engine.AuthorOf(grant)
	ChooseRole(in, &grant)
	in.Granted(r, grant)
	return s.Regrant(grant)
}

func (in *Inbound) refuseToken(s InboundSession, why wire.Close) {
	in.refusals.Do(func() {
		roomID, session, _ := s.Describe()
		in.config.Logger.Info("a token refresh was refused; the session is closed", "room", roomID, "session", session)
	})
	s.Refuse(why)
}

// callAuthorizer calls the authorizer once. It recovers from panics and does not wait for an authorizer that ignores
// cancellation, because the session's manager or node must be able to close.
func (r *Refresher) callAuthorizer(in *Inbound, t TokenRefresh) (engine.Grant, error) {
	ctx, cancel := context.WithTimeout(in.ctx, in.config.AuthorizeTimeout)
	defer cancel()
	t.Context = ctx
	type answer struct {
		grant engine.Grant
		err   error
	}
	answers := make(chan answer, 1)
	go func() {
		var a answer
		defer func() {
			if p := recover(); p != nil {
				a = answer{err: LogPanic(in.config.Logger.With("room", t.Room, "session", t.Session), "the authorizer", p)}
			}
			answers <- a
		}()
		a.grant, a.err = r.Authorize(t)
	}()
	select {
	case a := <-answers:
		return a.grant, a.err
	case <-ctx.Done():
		return engine.Grant{}, ctx.Err()
	}
}

// ClientReason returns the text to show a client for an authorizer's error. It only exposes text
// meant for clients, from a ClientReason() string method on an error in the chain. Anything else
// might reveal more than a client should know.
func ClientReason(err error) string {
	var withReason interface{ ClientReason() string }
	if errors.As(err, &withReason) {
		return withReason.ClientReason()
	}
	return "authorization failed"
}
