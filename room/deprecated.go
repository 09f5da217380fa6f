package room

import (
	"context"
	"encoding/json"
	"time"

	"github.com/weftsync/weft/internal/driver"
	"github.com/weftsync/weft/internal/engine"
	"github.com/weftsync/weft/internal/engine/document"
	"github.com/weftsync/weft/internal/engine/meta"
	"github.com/weftsync/weft/internal/engine/output"
	"github.com/weftsync/weft/internal/engine/patch"
	"github.com/weftsync/weft/internal/engine/request"
	"github.com/weftsync/weft/room/protocol"
)

// ChangeStorage is a [Storage] that can save a change without the rest of the room.
//
// Deprecated: Implement only [Storage]. Rooms always call Save, which can use [Snapshot.Pages] to
// write only what has changed.
type ChangeStorage interface {
	Storage
	// SaveChanges saves a snapshot of which the storage has everything up to the timestamp after.
	SaveChanges(ctx context.Context, room string, s *Snapshot, after int64) error
}

// Answer is a room's response to a request.
//
// Deprecated: Use [Host].
type Answer = request.Answer

// Backlog holds a session's messages while a large diff is being built for it.
//
// Deprecated: It is a part of [Manager] and of a cluster node. Use those.
type Backlog[T any] = driver.Backlog[T]

// Barred returns the error for a client that may not join a room.
//
// Deprecated: It is a part of [Manager] and of a cluster node. Use those.
func Barred(why protocol.Close) error { return engine.Barred(why) }

// Callbacks runs application callbacks in order.
//
// Deprecated: It is a part of [Manager] and of a cluster node. Use those.
type Callbacks = driver.Callbacks

// CloseAtPace calls closeNth with 0 to n-1, at rate calls per second.
//
// Deprecated: Use [Manager.SetState].
func CloseAtPace(ctx context.Context, rate, n int, closeNth func(i int)) (closed int, err error) {
	return driver.CloseAtPace(ctx, rate, n, closeNth)
}

// Counts coalesces client count messages while many clients join or leave.
//
// Deprecated: It is a part of [Manager] and of a cluster node. Use those.
type Counts = driver.Counts

// Diff is a patch message too large to build inline.
//
// Deprecated: It is a part of [Manager] and of a cluster node. Use those.
type Diff = output.Diff

// DiffKind is the purpose of a [Diff].
//
// Deprecated: It is a part of [Manager] and of a cluster node. Use those.
type DiffKind = output.DiffKind

// Document is what a room's clients edit.
//
// Deprecated: Use [Snapshot].
type Document = document.Handle

// Effect is an action that a room takes in response to an event.
//
// Deprecated: It is a part of [Manager] and of a cluster node. Use those.
type Effect = output.Effect

// Event is something that happens to a room.
//
// Deprecated: It is a part of [Manager] and of a cluster node. Use those.
type Event = engine.Event

// EventKind is the type of an event.
//
// Deprecated: It is a part of [Manager] and of a cluster node. Use those.
type EventKind = engine.EventKind

// Inbound handles the messages that sessions send.
//
// Deprecated: It is a part of [Manager] and of a cluster node. Use those.
type Inbound = driver.Inbound

// InboundConfig configures an [Inbound].
//
// Deprecated: It is a part of [Manager] and of a cluster node. Use those.
type InboundConfig = driver.InboundConfig

// InboundSession is a session as an [Inbound] sees it.
//
// Deprecated: It is a part of [Manager] and of a cluster node. Use those.
type InboundSession = driver.InboundSession

// Intake is what an [Inbound] keeps for one session.
//
// Deprecated: It is a part of [Manager] and of a cluster node. Use those.
type Intake = driver.Intake

// KeyedWrite records a write so that a retry gets the same result.
//
// Deprecated: Use [Write].
type KeyedWrite = meta.KeyedWrite

// NewBan returns a request to ban a client or lift its ban.
//
// Deprecated: Use [Host.Ban].
func NewBan(client string, d time.Duration, reason string) *Request {
	return request.NewBan(client, d, reason)
}

// NewCreate returns a request to create a room from s.
//
// Deprecated: Use [Host.Create].
func NewCreate(s *Snapshot) (*Request, error) { return request.NewCreate(s) }

// NewDelete returns a request to delete a room.
//
// Deprecated: Use [Host.Delete].
func NewDelete(closedFor time.Duration) *Request { return request.NewDelete(closedFor) }

// NewInbound returns an Inbound whose authorizations are canceled when ctx ends.
//
// Deprecated: It is a part of [Manager] and of a cluster node. Use those.
func NewInbound(ctx context.Context, c InboundConfig) *Inbound { return driver.NewInbound(ctx, c) }

// NewRead returns a request to read a document.
//
// Deprecated: Use [Host.Document].
func NewRead(keys []string) *Request { return request.NewRead(keys) }

// NewSay returns a request to broadcast an event.
//
// Deprecated: Use [Host.Say].
func NewSay(event json.RawMessage) (*Request, error) { return request.NewSay(event) }

// NewState returns a room initialized from s.
//
// Deprecated: It is a part of [Manager] and of a cluster node. Use those.
func NewState(s *Snapshot, limits Limits) *State { return engine.NewState(s, limits) }

// NewWrite returns the request for a write.
//
// Deprecated: Use [Host.Write].
func NewWrite(w Write, limits protocol.Limits) (*Request, error) {
	return request.NewWrite(request.Write(w), limits)
}

// ParsePatches parses a list of patches.
//
// Deprecated: Use [Host.Write].
func ParsePatches(text []byte, limits protocol.Limits) (*protocol.Message, error) {
	return patch.Parse(text, limits)
}

// ParseRequest parses the output of Request.Encode.
//
// Deprecated: It is a part of [Manager] and of a cluster node. Use those.
func ParseRequest(text []byte) (*Request, error) { return request.ParseRequest(text) }

// Record is the state a room keeps in addition to its document.
//
// Deprecated: Use [Snapshot].
type Record = meta.Record

// Refresher reauthorizes one session.
//
// Deprecated: It is a part of [Manager] and of a cluster node. Use those.
type Refresher = driver.Refresher

// RemoteSession is an [InboundSession] whose room may be on another node.
//
// Deprecated: It is a part of [Manager] and of a cluster node. Use those.
type RemoteSession = driver.RemoteSession

// Request is an operation on a room that does not come from a session.
//
// Deprecated: Use [Host].
type Request = request.Request

// RequestKind is the type of a request.
//
// Deprecated: Use [Host].
type RequestKind = request.Kind

// RestoreState rebuilds a state from a snapshot and a checkpoint.
//
// Deprecated: It is a part of [Manager] and of a cluster node. Use those.
func RestoreState(snapshot *Snapshot, sessions []SessionState, limits Limits) *State {
	return engine.RestoreState(snapshot, sessions, limits)
}

// SessionState is a session as stored in a checkpoint.
//
// Deprecated: It is a part of [Manager] and of a cluster node. Use those.
type SessionState = engine.SessionState

// State is a room as a pure function of its events.
//
// Deprecated: It is a part of [Manager] and of a cluster node. Use those.
type State = engine.State

// StoredInfo describes a room that is not in memory.
//
// Deprecated: Use [Host.Info].
func StoredInfo(s *Snapshot, sessions []SessionState) (Info, bool) {
	return engine.StoredInfo(s, sessions)
}

// WholeDiff returns a Diff for a snapshot's JSON.
//
// Deprecated: It is a part of [Manager] and of a cluster node. Use those.
func WholeDiff(s *Snapshot) *Diff { return output.WholeDiff(s) }

// The kinds of events, requests and diffs, and the default of Config.MaxWaitingBytes.
//
// Deprecated: They are parts of [Manager] and of a cluster node. Use those.
const (
	AskBan                 = request.AskBan
	AskBans                = request.AskBans
	AskCreate              = request.AskCreate
	AskDelete              = request.AskDelete
	AskInfo                = request.AskInfo
	AskNotice              = request.AskNotice
	AskRead                = request.AskRead
	AskSay                 = request.AskSay
	AskWrite               = request.AskWrite
	Asked                  = engine.Asked
	DefaultMaxWaitingBytes = driver.DefaultMaxWaitingBytes
	DiffCorrection         = output.DiffCorrection
	DiffDocument           = output.DiffDocument
	DiffPresence           = output.DiffPresence
	Join                   = engine.Join
	Leave                  = engine.Leave
	Received               = engine.Received
	Regrant                = engine.Regrant
)
