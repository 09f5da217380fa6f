package commands

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"time"

	"github.com/dustin/go-humanize"

	client "github.com/weftsync/weft/cmd/weft/internal/api"
	"github.com/weftsync/weft/cmd/weft/internal/cli"
	"github.com/weftsync/weft/cmd/weft/internal/settings"
	"github.com/weftsync/weft/internal/storage/wal"
	"github.com/weftsync/weft/internal/text/naming"
	"github.com/weftsync/weft/internal/text/shorttext"
	"github.com/weftsync/weft/store/archive"
	"github.com/weftsync/weft/store/archive/location"
)

// opener is [location.Open] or [location.Create].
type opener func(ctx context.Context, url string) (archive.Backend, string, func(), error)

// connectArchive connects to an archive's backend. The caller must call close.
func connectArchive(ctx context.Context, open opener, url string) (c archive.Config, close func(), err error) {
	c.Retention = archive.Forever // only a server knows how long history is kept
	c.Backend, c.Location, close, err = open(ctx, url)
	return c, close, err
}

// openArchive opens an archive that exists. The caller must call close.
func openArchive(ctx context.Context, url string) (a *archive.Archive, close func(), err error) {
	ctx, cancel := context.WithTimeout(ctx, closeTimeout)
	defer cancel()
	c, close, err := connectArchive(ctx, location.Open, url)
	if err != nil {
		return nil, nil, err
	}
	if a, err = archive.Open(ctx, c); err != nil {
		close()
		return nil, nil, err
	}
	return a, close, nil
}

// warnOfMissingWAL warns if the archive's node has a write-ahead log that this command cannot find.
func warnOfMissingWAL(ctx context.Context, a *archive.Archive, to io.Writer) {
	home := a.Traits().Log()
	advice := "run this command where the node runs, or stop the node cleanly first"
	if home.Place == wal.InStorage {
		advice = "put the log back, or start a node to go on without it"
	}
	if err := home.CheckLast(ctx, nil); err != nil {
		fmt.Fprintf(to, "weft: %s; %s\n", shorttext.OneLine(err), advice)
	}
}

// onArchive builds a command that works directly on the archive that the server's settings name.
func onArchive(name, usage string, own []*settings.Setting, do func(ctx context.Context, url string) error) cli.Command {
	var at settings.Archive
	table := settings.Table{{Settings: append(own, at.Settings("archive-url", "the archive: "+settings.ArchiveURLs)...)}}
	return cli.Command{Name: name, Usage: usage, Table: table, InFile: inServerFile(), Run: func(ctx context.Context, from settings.Sources) error {
		if err := cmp.Or(flagsOnly(table, from), at.ReadFile(table)); err != nil {
			return err
		}
		if at.URL == "" {
			return settings.Invalid("archive-url", "an archive is required: --archive-url URL, or --archive-url-file FILE")
		}
		return do(ctx, at.URL)
	}}
}

func (p program) archiveInit() cli.Command {
	var release bool
	own := []*settings.Setting{{Name: "release", FlagOnly: true, Kind: settings.Switch(&release), Default: "false",
		Usage: "also release the archive from the cluster or node that uses it, so that another can use it. Stop that cluster or node first"}}
	return onArchive("archive init", "create an archive at a location; running it again changes nothing", own, func(ctx context.Context, url string) error {
		ctx, cancel := context.WithTimeout(ctx, closeTimeout)
		defer cancel()
		c, close, err := connectArchive(ctx, location.Create, url)
		if err != nil {
			return err
		}
		defer close()
		created, err := archive.Init(ctx, c)
		if err != nil {
			return err
		}
		text := "%s is already an archive\n"
		if created {
			text = "%s is now an archive\n"
		} else if release {
			if err := archive.Release(ctx, c); err != nil {
				return err
			}
			text = "%s is released: any cluster or node may use it\n"
		}
		_, err = fmt.Fprintf(p.Stdout, text, c.Location)
		return err
	})
}

func (p program) archiveVerify() cli.Command {
	return onArchive("archive verify", "read the whole archive and list what is damaged", nil, func(ctx context.Context, url string) error {
		a, close, err := openArchive(ctx, url)
		if err != nil {
			return err
		}
		defer close()
		if at, err := a.WentBack(ctx); err == nil && !at.IsZero() { // Verify reports the error
			fmt.Fprintf(p.Stderr, "weft: on %s a node found that this archive had gone back in time; what was lost then is not damage, and is not listed. "+
				"See docs/recovery.md#the-archive-went-back-in-time\n", at.Format("2006-01-02 at 15:04 MST"))
		}
		warnOfMissingWAL(ctx, a, p.Stderr)
		w := p.newWalk("verified")
		return w.end(a.Verify(ctx, w.each))
	})
}

func (p program) archiveCopy() cli.Command {
	var (
		to settings.Archive
		o  archive.CopyOptions
	)
	own := to.Flags("to", "where the copy is kept, in the form of archive-url: an empty location, or an earlier copy, which gets only what has changed")
	prefix := prefixFlag(&o.Prefix, "copy only the rooms whose ids begin with this, such as acme/, to an archive of their own, without revocations. For a new copy, it must match a room, and must not end in a letter or digit")
	own = append(own, prefix,
		&settings.Setting{Name: "quick", FlagOnly: true, Kind: settings.Switch(&o.Quick), Default: "false",
			Usage: "do not check the objects that are already in the copy for damage"},
		&settings.Setting{Name: "replace", FlagOnly: true, Kind: settings.Repeated(&o.Replace, "ROOM"),
			Usage: "overwrite this room in the copy even if the archive has lost some of its data; that data is then gone for good; may be repeated"})
	return onArchive("archive copy", "copy the archive, as a backup or to move it; nodes may be running", own, func(ctx context.Context, url string) error {
		if err := cmp.Or(checkPrefix(prefix, nil), to.ReadFile(settings.Table{{Settings: own}})); err != nil {
			return err
		}
		if to.URL == "" {
			return settings.Invalid("to", "a location for the copy is required: --to URL, or --to-file FILE")
		}
		if to.URL == url {
			return settings.Invalid("to", "names the archive itself: choose another location for the copy")
		}
		a, close, err := openArchive(ctx, url)
		if err != nil {
			return err
		}
		defer close()
		c, closeCopy, err := connectArchive(ctx, location.Create, to.URL)
		if err != nil {
			return err
		}
		defer closeCopy()
		warnOfMissingWAL(ctx, a, p.Stderr)
		w := p.newWalk("copied")
		err = a.CopyWith(ctx, c, o, w.each)
		if errors.Is(err, naming.ErrOpenEnded) {
			return checkCustomer(o.Prefix)
		}
		if err = w.end(err); err == nil && w.last.Rooms+w.last.Objects == 0 {
			p.noteUnmatched("copy", o.Prefix, false)
		}
		return err
	})
}

// walk reports on work that visits every room of an archive.
type walk struct {
	p      program
	verb   string
	status *status
	last   archive.Progress
	failed int
	first  error // of those that were printed
}

func (p program) newWalk(verb string) *walk {
	return &walk{p: p, verb: verb, status: newStatus(p.Stderr)}
}

func (w *walk) each(now archive.Progress) {
	w.last = now
	if now.Err != nil {
		w.failed, w.first = w.failed+1, cmp.Or(w.first, now.Err)
		w.status.clear()
		about := ""
		if now.Room != "" {
			about = fmt.Sprintf("room %q: ", shorttext.Truncate(now.Room, shorttext.MaxError))
		}
		fmt.Fprintf(w.p.Stderr, "weft: %s%s\n", about, shorttext.OneLine(now.Err))
	}
	w.status.update(w.summary())
}

func (w *walk) summary() string {
	text := fmt.Sprintf("rooms: %d; objects: %d %s (%s)", w.last.Rooms, w.last.Objects, w.verb, humanize.IBytes(uint64(max(0, w.last.Bytes))))
	if w.last.Skipped > 0 {
		text += fmt.Sprintf("; already there: %d", w.last.Skipped)
	}
	if w.failed > 0 {
		text += fmt.Sprintf("; failures: %d", w.failed)
	}
	return text
}

// end prints the summary. It returns an error if anything failed or was not attempted.
func (w *walk) end(err error) error {
	w.status.clear()
	_, printErr := fmt.Fprintln(w.p.Stdout, w.summary())
	if err = cmp.Or(err, printErr); w.failed > 0 && (err == nil || errors.Is(err, w.first)) {
		return cli.ErrReported
	}
	return err
}

// status shows progress on a terminal, or prints it periodically to other output, such as a job's log.
type status struct {
	*progress
	log    io.Writer // nil on a terminal
	logged time.Time
}

const statusInterval = 5 * time.Second

func newStatus(w io.Writer) *status {
	s := &status{progress: newProgress(w), logged: time.Now()}
	if !isTerminal(w) {
		s.log = w
	}
	return s
}

func (s *status) update(text string) {
	s.progress.update("%s", text)
	if s.log != nil && time.Since(s.logged) >= statusInterval {
		s.logged = time.Now()
		fmt.Fprintf(s.log, "so far, %s\n", text)
	}
}

func (p program) archiveWarm() cli.Command {
	var (
		at   target
		undo bool
	)
	table := settings.Table{{Settings: []*settings.Setting{
		{Name: "undo", FlagOnly: true, Kind: settings.Switch(&undo), Default: "false", Usage: "let unused rooms leave Redis again"},
	}}, at.group()}
	return cli.Command{Name: "archive warm", Usage: "bring all of a running cluster's rooms back to Redis and keep them there, before a rollback or to stop using the archive", Table: table, InFile: inServerFile(), Locate: p.locate(&at), Run: func(ctx context.Context, from settings.Sources) error {
		if err := flagsOnly(table, from); err != nil {
			return err
		}
		if undo {
			_, err := at.JSON(ctx, client.Request{Method: http.MethodDelete, Path: "/archive/warm", Retry: true}, nil)
			if err == nil {
				_, err = fmt.Fprintln(p.Stdout, "unused rooms leave Redis again")
			}
			return err
		}
		rooms, err := warm(ctx, &at.Client, newStatus(p.Stderr))
		if client.StatusOf(err) == http.StatusNotImplemented {
			return err
		} else if err != nil {
			return fmt.Errorf("not all rooms are in Redis: %w", err)
		}
		_, err = fmt.Fprintf(p.Stdout, "all rooms are in Redis (%d), and stay there\n"+
			"You can now restart the nodes one by one without --archive-url. To let unused rooms leave Redis again, run weft archive warm --undo.\n", rooms)
		return err
	}}
}

// warm loads the rooms back into Redis, page by page, and counts them.
func warm(ctx context.Context, c *client.Client, s *status) (rooms int, err error) {
	defer s.clear()
	query := url.Values{}
	for {
		var listing struct {
			Rooms int    `json:"rooms"`
			Next  string `json:"next"`
		}
		if _, err := c.JSON(ctx, client.Request{Method: http.MethodPost, Path: "/archive/warm", Query: query, Retry: true}, &listing); err != nil {
			return rooms, err
		}
		if rooms += listing.Rooms; listing.Next == "" {
			return rooms, nil
		}
		query.Set("after", listing.Next)
		s.update(fmt.Sprintf("rooms in Redis: %d", rooms))
	}
}
