package commands

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/weftsync/weft/cmd/weft/internal/cli"
	"github.com/weftsync/weft/cmd/weft/internal/settings"
	"github.com/weftsync/weft/internal/text/shorttext"
	"github.com/weftsync/weft/store/archive"
)

func (p program) archiveRepair() cli.Command {
	var (
		at, backup settings.Archive
		o          archive.RepairOptions
	)
	own := append(backup.Flags("from", "a backup that weft archive copy has made, in the form of archive-url; it supplies what is damaged, and is only read"),
		&settings.Setting{Name: "dry-run", FlagOnly: true, Kind: settings.Switch(&o.DryRun), Default: "false", Usage: "change nothing, and say what is damaged and what would be lost"})
	table := settings.Table{{Settings: append(own, at.Settings("archive-url", "the archive: "+settings.ArchiveURLs)...)}}
	const usage = "restore all damaged rooms, or the named ones, to their newest readable state, and report what is lost; nodes may be running"
	return cli.Command{Name: "archive repair", Args: "[ROOM…]", Usage: usage, Table: table, InFile: inServerFile(), Run: func(ctx context.Context, from settings.Sources) error {
		var problems []error
		o.Rooms, problems = table.Read(from)
		switch err := cmp.Or(cmp.Or(problems...), at.ReadFile(table), backup.ReadFile(table)); {
		case err != nil:
			return err
		case at.URL == "":
			return settings.Invalid("archive-url", "an archive is required: --archive-url URL, or --archive-url-file FILE")
		case backup.URL == "" && strings.HasPrefix(own[0].From(), "--"):
			return settings.Invalid("from", "is empty: give the backup's URL, or leave it out")
		case backup.URL == at.URL:
			return settings.Invalid("from", "names the archive itself: give a backup of it")
		}
		a, close, err := openArchive(ctx, at.URL)
		if err != nil {
			return err
		}
		defer close()
		if backup.URL != "" {
			if o.From, close, err = openArchive(ctx, backup.URL); err != nil {
				return fmt.Errorf("the backup cannot be used: %w", err)
			}
			defer close()
		}
		r := &repairs{p: p, options: o, status: newStatus(p.Stderr)}
		return r.end(a.Repair(ctx, o, r.each))
	}}
}

// repairs reports on a repair.
type repairs struct {
	p       program
	options archive.RepairOptions
	status  *status

	rooms, repaired, lossy, failed int
}

func (r *repairs) each(one archive.Repaired) {
	what, is, lost, at := "what belongs to no room", "is repaired", "lost", ""
	if one.Room != "" {
		r.rooms++
		what, at = "room "+printable(one.Room), fmt.Sprintf(", at timestamp %d", one.Timestamp)
	}
	if r.options.DryRun {
		is, lost = "would be repaired", "would be lost"
	}
	switch {
	case one.Err != nil:
		r.failed++
		r.status.clear()
		if one.Room != "" {
			one.Err = fmt.Errorf("%s: %w", what, one.Err)
		}
		fmt.Fprintf(r.p.Stderr, "weft: %s\n", shorttext.OneLine(one.Err))
	case len(one.Damaged) > 0:
		r.repaired++
		r.status.clear()
		fmt.Fprintf(r.p.Stdout, "%s %s%s\n", what, is, at)
		for _, text := range one.Damaged {
			fmt.Fprintf(r.p.Stdout, "  damaged: %s\n", text)
		}
		for _, text := range one.Lost {
			fmt.Fprintf(r.p.Stdout, "  %s: %s\n", lost, text)
		}
		if len(one.Lost) == 0 {
			fmt.Fprintf(r.p.Stdout, "  %s: nothing\n", lost)
		} else {
			r.lossy++
		}
	}
	r.status.update(r.summary())
}

func (r *repairs) summary() string {
	text := fmt.Sprintf("rooms: %d; repaired: %d", r.rooms, r.repaired)
	if r.options.DryRun {
		text = fmt.Sprintf("nothing was changed; rooms: %d; to repair: %d", r.rooms, r.repaired)
	}
	if r.lossy > 0 {
		text += fmt.Sprintf("; with losses: %d", r.lossy)
	}
	if r.failed > 0 {
		text += fmt.Sprintf("; failures: %d", r.failed)
	}
	return text
}

// end prints the summary. It returns an error if anything failed or was not attempted.
func (r *repairs) end(err error) error {
	r.status.clear()
	text := r.summary() + "\n"
	switch dry := r.options.DryRun; {
	case dry && r.lossy > 0 && r.options.From == nil:
		text += "A backup may have what would be lost: add --from URL.\n"
	case !dry && r.repaired > 0:
		text += "The damaged objects are kept under damaged/. Pages that return send what they have and a room lacks.\n"
	}
	_, wrong := fmt.Fprint(r.p.Stdout, text)
	if err = errors.Join(err, wrong); err == nil && r.failed > 0 {
		return cli.ErrReported
	}
	return err
}
