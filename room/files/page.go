package files

import (
	"cmp"
	"context"
	"io"
	"net/netip"
	"strings"
	"sync"
	"time"

	"github.com/weftsync/weft/internal/driver"
	"github.com/weftsync/weft/internal/engine"
	"github.com/weftsync/weft/internal/filestore"
	"github.com/weftsync/weft/internal/rolename"
	"github.com/weftsync/weft/internal/rules"
	"github.com/weftsync/weft/room"
)

// Client is a page that an authorizer has admitted to a room.
type Client struct {
	Room  string
	ID    string
	Grant room.Grant
	// Address stands for the user in [Config.MaxUploadsPerMinute] if the grant names no subject.
	Address netip.Addr
}

// Access is a client's way to its room's files. The client may read them if it could join the room now, and upload if it
// could then edit.
type Access struct {
	service *Service
	client  Client
	subject string
}

// For returns a client's access. It does no I/O.
func (s *Service) For(c Client) Access { return Access{s, c, engine.AuthorOf(c.Grant)} }

// Open is [Service.Open] for the client.
func (a Access) Open(ctx context.Context, id string) (io.ReadCloser, Info, error) {
	return a.service.open(ctx, a.client.Room, id, a.mayRead)
}

// Put is [Service.Put] for the client. It may also return [ErrReadOnly] and [ErrLimited].
func (a Access) Put(ctx context.Context, id string, body io.Reader, size int64) (_ Info, created bool, err error) {
	if !a.service.uploads.allow(a.user(), 1) {
		a.service.metrics.count(upload, 0, ErrLimited)
		return Info{}, false, ErrLimited
	}
	return a.service.put(ctx, a.client.Room, filestore.Upload{ID: id, Body: body, Size: size}, a.mayWrite)
}

// CanPut returns the refusal that an upload of this size would get now. A browser sees the answer to an upload only after
// it has sent all bytes, so it asks first.
func (a Access) CanPut(ctx context.Context, id string, size int64) error {
	r, err := a.service.enter(ctx, a.client.Room, a.mayWrite)
	if err == nil {
		err = r.Fits(ctx, id, size, a.service.limits)
	}
	if err == nil && !a.service.uploads.allow(a.user(), 0) {
		err = ErrLimited
	}
	if err != nil {
		a.service.metrics.count(upload, 0, err)
	}
	return err
}

// user names whose uploads count together. All guests may have the address of one proxy, so each room counts its own.
func (a Access) user() string { return cmp.Or(a.subject, a.client.Address.String()+" "+a.client.Room) }

func (a Access) mayRead(s driver.Standing) error {
	if why := engine.RecordBars(s.Record, a.client.ID, a.subject, room.Clock(time.Now())); why != nil {
		return engine.Barred(*why)
	}
	return nil
}

func (a Access) mayWrite(s driver.Standing) error {
	if err := a.mayRead(s); err != nil {
		return err
	}
	g := a.client.Grant
	set := rules.Current(a.service.host.Rules)
	hasRoles := set != nil && !set.Report && len(set.Roles) > 0
	if hasRoles && g.Role == "" && len(g.Roles) > 0 {
		g.Role = rolename.Choose(g.Roles, set.RoleOrder)
	}
	for _, m := range s.Subjects {
		if !m.Ban && m.Subject == a.subject {
			g.Permission = cmp.Or(m.Permission, g.Permission)
			g.Role = *cmp.Or(m.Role, &g.Role)
		}
	}
	if g.Permission != room.ReadWrite {
		return ErrReadOnly
	}
	if hasRoles && !set.Role(g.Role).Create && set.Role(g.Role).Change == "" { // no edit of this role could name a file
		return ErrReadOnly
	}
	return nil
}

// maxUploaders bounds the users that are counted in one minute. Further users wait for the next.
const maxUploaders = 100_000

// uploadCounts counts each user's uploads, and starts again every minute.
type uploadCounts struct {
	most int

	mu     sync.Mutex
	since  time.Time
	byUser map[string]int
}

// allow reports whether a user is below the limit, and if so adds n uploads.
func (c *uploadCounts) allow(user string, n int) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if time.Since(c.since) >= time.Minute {
		c.since = time.Now()
		c.byUser = map[string]int{}
	}
	count, known := c.byUser[user]
	if count >= c.most || !known && len(c.byUser) >= maxUploaders {
		return false
	}
	c.byUser[strings.Clone(user)] = count + n
	return true
}
