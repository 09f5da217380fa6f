package files

import (
	"cmp"
	"context"
	"io"
	"strings"
	"sync"
	"time"

	"github.com/weftsync/weft/internal/driver"
	"github.com/weftsync/weft/internal/engine"
	"github.com/weftsync/weft/internal/engine/meta"
	"github.com/weftsync/weft/internal/engine/rules"
	"github.com/weftsync/weft/internal/storage/filestore"
	"github.com/weftsync/weft/internal/text/naming"
	"github.com/weftsync/weft/room"
)

type servesPages = driver.ServesPages

// access is the [driver.PageFiles] of one page.
type access struct {
	service *Service
	client  driver.Page
	subject string
}

func (s *Service) accessOf(p driver.Page) driver.PageFiles {
	return access{s, p, engine.AuthorOf(p.Grant)}
}

func (a access) Open(ctx context.Context, id string) (io.ReadCloser, Info, error) {
	return a.service.open(ctx, a.client.Room, id, a.mayRead)
}

func (a access) Put(ctx context.Context, id string, body io.Reader, size int64) (_ Info, created bool, err error) {
	if !a.service.uploads.allow(a.user(), 1) {
		a.service.metrics.count(upload, 0, filestore.ErrLimited)
		return Info{}, false, filestore.ErrLimited
	}
	return a.service.put(ctx, a.client.Room, filestore.Upload{ID: id, Body: body, Size: size}, a.mayWrite)
}

func (a access) CanPut(ctx context.Context, id string, size int64) error {
	r, err := a.service.filesOf(ctx, a.client.Room, a.mayWrite)
	if err == nil {
		err = r.Fits(ctx, id, size, a.service.limits)
	}
	if err == nil && !a.service.uploads.allow(a.user(), 0) {
		err = filestore.ErrLimited
	}
	if err != nil {
		a.service.metrics.count(upload, 0, err)
	}
	return err
}

// user returns the name under which uploads are counted. Anonymous pages may all have the address of one proxy, so each
// room counts them separately.
func (a access) user() string { return cmp.Or(a.subject, a.client.Address+" "+a.client.Room) }

func (a access) mayRead(s driver.Standing) error {
	if why := engine.RecordBars(s.Record, a.client.ID, a.subject, meta.Clock(time.Now())); why != nil {
		return engine.Barred(*why)
	}
	return nil
}

func (a access) mayWrite(s driver.Standing) error {
	if err := a.mayRead(s); err != nil {
		return err
	}
	g := a.client.Grant
	set := rules.Current(a.service.host.Rules)
	hasRoles := set != nil && !set.Report && len(set.Roles) > 0
	if hasRoles && g.Role == "" && len(g.Roles) > 0 {
		g.Role = naming.ChooseRole(g.Roles, set.RoleOrder)
	}
	for _, m := range s.Subjects {
		if !m.Ban && m.Subject == a.subject {
			g.Permission = cmp.Or(m.Permission, g.Permission)
			g.Role = *cmp.Or(m.Role, &g.Role)
		}
	}
	if g.Permission != room.ReadWrite {
		return filestore.ErrReadOnly
	}
	if hasRoles && !set.Role(g.Role).Create && set.Role(g.Role).Change == "" { // no edit of this role could name a file
		return filestore.ErrReadOnly
	}
	return nil
}

// maxUploaders bounds the users that are counted in one minute. Further users wait for the next.
const maxUploaders = 100_000

// uploadCounts counts each user's uploads, and starts again every minute.
type uploadCounts struct {
	maxPerMinute int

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
	if count >= c.maxPerMinute || !known && len(c.byUser) >= maxUploaders {
		return false
	}
	c.byUser[strings.Clone(user)] = count + n
	return true
}
