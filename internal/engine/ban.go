package engine

import (
	"slices"

	"github.com/weftsync/weft/internal/engine/document"
	"github.com/weftsync/weft/internal/engine/meta"
	"github.com/weftsync/weft/room/protocol"
)

// maxBans bounds a room's bans. The oldest ban is evicted first.
const maxBans = 1000

// Bars returns why a client may not join, or nil if it may.
func (s *State) Bars(client string, now int64) *protocol.Close {
	if until := s.doc.Record().Deleted; until != 0 && until > now {
		return &protocol.CloseRoomDeleted
	}
	if ban, banned := activeBan(s.doc, client, now); banned {
		return new(banClose(ban.Reason))
	}
	return nil
}

// ban replaces a client's ban, and closes its sessions. A ban that has already ended only lifts the earlier ban.
func (c *call) ban(b meta.Ban) {
	r := c.doc.Record()
	if r.Bans = activeBans(c.doc, b.Client, c.now); b.Until > c.now {
		if len(r.Bans) >= maxBans {
			r.Bans = r.Bans[1:]
		}
		r.Bans = append(r.Bans, b)
		c.room.roster.kick(func(x *session) bool { return x.client.id == b.Client }, banClose(b.Reason))
	}
	c.doc.SetRecord(r)
}

// activeBan returns the client's active ban, if any.
func activeBan(d *document.Document, client string, now int64) (meta.Ban, bool) {
	for _, b := range d.Record().Bans {
		if b.Client == client && b.Until > now {
			return b, true
		}
	}
	return meta.Ban{}, false
}

// activeBans returns the active bans, excluding the given client's.
func activeBans(d *document.Document, but string, now int64) []meta.Ban {
	return slices.DeleteFunc(slices.Clone(d.Record().Bans), func(b meta.Ban) bool { return b.Client == but || b.Until <= now })
}

func banClose(reason string) protocol.Close {
	if reason == "" {
		reason = "banned from the room"
	}
	return protocol.PolicyViolation(reason)
}

// Barred returns the error for a client that may not join a room: [ErrDeleted] or [ErrBanned],
// depending on how its session was closed. The error's CloseSocket method tells the socket handler
// how to close the socket.
func Barred(why protocol.Close) error { return &barred{why} }

type barred struct{ why protocol.Close }

func (b *barred) CloseSocket() protocol.Close { return b.why }

func (b *barred) Unwrap() error {
	if b.why == protocol.CloseRoomDeleted {
		return ErrDeleted
	}
	return ErrBanned
}

func (b *barred) Error() string {
	if err := b.Unwrap(); err == ErrDeleted { //nolint:errorlint // it is never wrapped here
		return err.Error()
	}
	return ErrBanned.Error() + ": " + b.why.Reason
}
