package commands

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"slices"
	"strconv"
	"time"

	"github.com/dustin/go-humanize"

	client "github.com/weftsync/weft/cmd/weft/internal/api"
	"github.com/weftsync/weft/cmd/weft/internal/cli"
	"github.com/weftsync/weft/cmd/weft/internal/settings"
	"github.com/weftsync/weft/cmd/weft/internal/transfer"
	"github.com/weftsync/weft/internal/storage/filestore"
	"github.com/weftsync/weft/internal/text/shorttext"
	"github.com/weftsync/weft/internal/wire/apiv1"
	"github.com/weftsync/weft/store"
)

func (p program) filesList() cli.Command {
	var r remote
	return p.remote("files list", "ROOM", "list a room's files", nil, &r, func(ctx context.Context, args []string) error {
		return printAll(ctx, p, &r, client.Path("rooms", args[0], "files"), url.Values{}, []string{"ID", "BYTES", "TYPE", "STORED"}, func(f apiv1.File) []cell {
			return []cell{{text: printable(f.ID)}, size(int(f.Size)), {text: printable(cmp.Or(f.Type, "damaged"))}, {text: ago(&f.Created)}}
		})
	})
}

func (p program) filesPut() cli.Command {
	var r remote
	return p.remote("files put", "ROOM ID FILE", "store a file in a room; FILE may be - for standard input", nil, &r, func(ctx context.Context, args []string) error {
		var content io.ReadCloser = os.Stdin
		if args[2] != "-" {
			var err error
			if content, err = os.Open(args[2]); err != nil {
				return err
			}
			defer content.Close()
		}
		info, _, err := r.FilesOf(args[0]).Put(ctx, filestore.Upload{ID: args[1], Body: content, Size: -1})
		if err != nil {
			return err
		}
		if r.asJSON {
			return p.writeJSON(info)
		}
		_, err = fmt.Fprintf(p.Stdout, "room %s has the file %s (%s, %s)\n", printable(args[0]), info.ID, info.Type, humanize.IBytes(uint64(info.Size)))
		return err
	})
}

func (p program) filesGet() cli.Command {
	var r remote
	return p.remote("files get", "ROOM ID FILE", "download a room's file", nil, &r, func(ctx context.Context, args []string) error {
		if args[2] == "-" { // standard output escapes what a terminal could not show
			return settings.UsageError("FILE cannot be -: name a file to write")
		}
		content, info, err := r.FilesOf(args[0]).Open(ctx, args[1])
		if err != nil {
			return err
		}
		defer content.Close()
		whole, err := io.ReadAll(content) // so that a failure leaves no partial file
		if err != nil {
			return fmt.Errorf("the download was interrupted; the server's log says if the file is damaged: %w", err)
		}
		if err := os.WriteFile(args[2], whole, 0o600); err != nil || !r.asJSON {
			return err
		}
		return p.writeJSON(info)
	})
}

func (p program) filesDelete() cli.Command {
	var r remote
	return p.remote("files delete", "ROOM ID", "remove a file permanently, even if the document refers to it", nil, &r, func(ctx context.Context, args []string) error {
		request := client.Request{Method: http.MethodDelete, Path: client.Path("rooms", args[0], "files", args[1])}
		if printed, err := p.call(ctx, &r, request, nil); err != nil || printed {
			return err
		}
		_, err := fmt.Fprintf(p.Stdout, "the file %s is removed\n", printable(args[1]))
		return err
	})
}

func (p program) filesPrune() cli.Command {
	run := &pruneRun{p: p, Rooms: []prunedRoom{}}
	var prefix string
	byPrefix := prefixFlag(&prefix, "only the rooms whose ids begin with this")
	table := settings.Table{{Settings: []*settings.Setting{
		byPrefix,
		{Name: "older-than", FlagOnly: true, Kind: settings.Retention(&run.olderThan), Default: "7d",
			Usage: "keep files that were uploaded or used in the document within this time, since an edit or an undo may still refer to them; 0 disables this"},
		{Name: "dry-run", FlagOnly: true, Kind: settings.Switch(&run.dryRun), Default: "false", Usage: "change nothing, and list what would be removed"},
		jsonSwitch(&run.server.asJSON, "print the result for each room as JSON"),
	}}, run.server.group()}
	const usage = "remove the files that neither a room's document nor its history refers to; checks all rooms by default"
	return cli.Command{Name: "files prune", Args: "[ROOM…]", Usage: usage, Table: table, InFile: inServerFile(), Locate: p.locate(&run.server.target), Run: func(ctx context.Context, from settings.Sources) (err error) {
		ids, problems := table.Read(from)
		if err := cmp.Or(cmp.Or(problems...), checkPrefix(byPrefix, ids)); err != nil {
			return err
		}
		if slices.Contains(ids, "") {
			return settings.UsageError("ROOM is empty")
		}
		run.progress = newProgress(p.Stderr)
		defer run.progress.clear()
		if len(ids) == 0 {
			stop := run.progress.wait("listing the rooms that have files")
			ids, err = run.server.RoomsWithFiles(ctx, prefix)
			if stop(); err != nil {
				return err
			}
		}
		slices.Sort(ids)
		ids = slices.Compact(ids)
		for done, id := range ids {
			run.progress.update("rooms: %d of %d", done, len(ids))
			if err := run.room(ctx, id); err != nil {
				return fmt.Errorf("not all rooms were processed: %w", err)
			}
		}
		return run.end()
	}}
}

// pruneRun is one run of weft files prune. Its exported field is the JSON output.
type pruneRun struct {
	p         program
	server    remote
	olderThan time.Duration
	dryRun    bool
	progress  *progress

	Rooms []prunedRoom `json:"rooms"`
}

type prunedRoom struct {
	Room string `json:"room"`
	apiv1.PrunedFiles
	Error string `json:"error,omitempty"`
}

// room prunes a room. It returns an error only if other rooms would fail too.
func (r *pruneRun) room(ctx context.Context, id string) error {
	done := prunedRoom{Room: id}
	query := url.Values{"olderThan": {r.olderThan.String()}, "dryRun": {strconv.FormatBool(r.dryRun)}}
	request := client.Request{Method: http.MethodPost, Path: client.Path("rooms", id, "prune-files"), Query: query, Retry: true}
	_, err := r.server.JSON(ctx, request, &done.PrunedFiles)
	if err != nil || done.InUse || len(done.Removed) > 0 {
		r.progress.clear()
	}
	switch {
	case err != nil && (isFatal(err) || ctx.Err() != nil):
		return err
	case err != nil:
		done.Error = shorttext.OneLine(err)
		fmt.Fprintf(r.p.Stderr, "weft: room %s: %s\n", printable(id), done.Error)
	case r.server.asJSON:
	case done.InUse:
		fmt.Fprintf(r.p.Stdout, "room %s is in use, and keeps its files for an undo\n", printable(id))
	default:
		for _, f := range done.Removed {
			fmt.Fprintf(r.p.Stdout, "room %s: %s (%s)\n", printable(id), printable(f.ID), humanize.IBytes(uint64(f.Size)))
		}
	}
	r.Rooms = append(r.Rooms, done)
	return nil
}

func (r *pruneRun) end() (err error) {
	r.progress.clear()
	var removed, kept int
	var bytes uint64
	for _, room := range r.Rooms {
		removed += len(room.Removed)
		kept += room.Kept
		for _, f := range room.Removed {
			bytes += uint64(f.Size)
		}
		if room.Error != "" {
			err = cli.ErrReported
		}
	}
	switch {
	case r.server.asJSON:
		return combineErrors(err, r.p.writeJSON(r))
	case r.dryRun:
		fmt.Fprintf(r.p.Stdout, "nothing was changed; files: %d would be removed (%s), %d kept\n", removed, humanize.IBytes(bytes), kept)
	default:
		fmt.Fprintf(r.p.Stdout, "files: %d removed (%s), %d kept\n", removed, humanize.IBytes(bytes), kept)
	}
	return err
}

// restoreFiles gives a room the files that an export has beside the document at path.
func restoreFiles(ctx context.Context, path string, to transfer.Rooms, id string) error {
	document, _ := store.OpenRoomFile(path) // the document has been read, so an error means that it is no part of an export
	if document == nil {
		return nil
	}
	defer document.Close() //nolint:errcheck // it was only read
	exported := document.Rooms()[0]
	if has, err := document.Traits().Files.Has(ctx, exported); !has {
		return err
	}
	if _, err := transfer.CopyFiles(ctx, transfer.FromFile(document).Files, exported, transfer.FilesAt(to), id, transfer.ImportOptions{}); err != nil {
		return fmt.Errorf("the document is restored, but %w", err)
	}
	return nil
}
