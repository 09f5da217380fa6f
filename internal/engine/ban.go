package engine

import (
	"cmp"
	"strings"

	"github.com/weftsync/weft/internal/engine/meta"
	"github.com/weftsync/weft/internal/engine/request"
	"github.com/weftsync/weft/internal/wire"
)

// Bars returns why a client may not join, or nil if it may. Its subject may be empty.
func Bars(s *State, client, subject string, now int64) *wire.Close {
	return RecordBars(s.doc.Record(), client, subject, now)
}

// RecordBars is [Bars] for a room that has the given record.
func RecordBars(r meta.Record, client, subject string, now int64) *wire.Close {
	if r.Deleted != 0 && r.Deleted > now {
		return &wire.CloseRoomDeleted
	}
	for _, m := range r.Subjects {
		if m.Ban && m.Subject == subject && m.Until > now {
			return new(banClose(m.Reason))
		}
	}
	for _, b := range r.Bans {
		if isClient(b.Client, client, subject) && b.Until > now {
			return new(banClose(b.Reason))
		}
	}
	return nil
}

// isClient reports whether the ban of a client covers a session. A token that binds the client's id to its subject
// lets the client "alice" call its tabs "alice:1" and "alice:2", so these ids are the same client.
func isClient(banned, client, subject string) bool {
	return client == banned || subject != "" && subject == banned && strings.HasPrefix(client, banned+":")
}

func banClose(reason string) wire.Close {
	return wire.PolicyViolation(cmp.Or(reason, "banned from the room"))
}

// Barred returns the error for a client that may not join a room: [request.ErrDeleted] or [request.ErrBanned],
// depending on how its session was closed. The error's CloseSocket method tells the socket handler
// how to close the socket.
func Barred(why wire.Close) error { return &barred{why} }

type barred struct{ why wire.Close }

func (b *barred) CloseSocket() wire.Close { return b.why }

func (b *barred) Unwrap() error {
	if b.why == wire.CloseRoomDeleted {
		return request.ErrDeleted
	}
	return request.ErrBanned
}

func (b *barred) Error() string {
	if err := b.Unwrap(); err == request.ErrDeleted { //nolint:errorlint // it is never wrapped here
		return err.Error()
	}
	return request.ErrBanned.Error() + ": " + b.why.Reason
}
