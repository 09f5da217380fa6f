package commands

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"

	client "github.com/weftsync/weft/cmd/weft/internal/api"
	"github.com/weftsync/weft/cmd/weft/internal/cli"
	"github.com/weftsync/weft/cmd/weft/internal/settings"
	"github.com/weftsync/weft/cmd/weft/internal/transfer"
	"github.com/weftsync/weft/internal/engine/rules"
	"github.com/weftsync/weft/internal/text/shorttext"
	"github.com/weftsync/weft/internal/wire/apiv1"
	"github.com/weftsync/weft/room"
	"github.com/weftsync/weft/room/history"
	"github.com/weftsync/weft/store"
)

func (p program) export() cli.Command {
	var (
		from   place
		dir    string
		prefix string
		asOf   pastState
		asJSON bool
	)
	when := asOf.settings("write the documents of the named rooms as they were at this moment")
	byPrefix := prefixFlag(&prefix, "only the rooms whose ids begin with this, such as acme/, and no revocations. It must not end in a letter or digit")
	table := append(settings.Table{{Settings: append([]*settings.Setting{
		{Name: "dir", FlagOnly: true, Kind: settings.Text(&dir, "FOLDER"), Usage: "output folder, created if missing, with one file per room in the format of `weft serve --data-dir`. Existing files of exported rooms are replaced, but those of deleted rooms move to its folder .weft.deleted"},
		byPrefix,
		jsonSwitch(&asJSON, "print the result for each room as JSON"),
	}, when...)}}, from.groups()...)
	return cli.Command{Name: "export", Args: "[ROOM…]", Usage: "write rooms, with their files and bans, to a folder; if none are named, all rooms, deletions and revocations", Table: table, InFile: inServerFile(), Locate: p.locate(&from.target), Run: func(ctx context.Context, sources settings.Sources) (err error) {
		ids, problems := table.Read(sources)
		if err := cmp.Or(cmp.Or(problems...), checkPrefix(byPrefix, ids), checkCustomer(prefix), rejectEmptyFlags(when), asOf.check(), from.check()); err != nil {
			return err
		}
		if dir == "" {
			return settings.Invalid("dir", "an output folder is required: --dir FOLDER")
		}
		open := func() (transfer.Source, func() error, error) { return from.sourceOrRedis(ctx, p.Stderr) }
		if asOf.given() {
			if len(ids) == 0 {
				return settings.UsageError("with --at or --version, name the rooms: weft export ROOM…")
			}
			p.printParsedMoments(asJSON, asOf.at)
			open = func() (transfer.Source, func() error, error) { return from.sourceAt(ctx, asOf, p.remarks(asJSON)) }
		}
		source, close, err := open()
		if err != nil {
			return err
		}
		defer func() { err = combineErrors(err, close()) }()
		to, err := store.NewFile(dir)
		if err != nil {
			return withInUseAdvice(err)
		}
		t := p.newTally(asJSON, false)
		job := t.job()
		job.Prefix = prefix
		err = errors.Join(job.Export(ctx, source, ids, to), to.Close())
		if err == nil && len(ids) == 0 {
			err = job.Leftovers(ctx, dir)
		}
		if err = t.end(err); err == nil && len(t.count)+t.files == 0 {
			p.noteUnmatched("export", prefix, from.isServer())
		}
		return err
	}}
}

func (p program) imports() cli.Command {
	var (
		to       place
		ifExists string
		o        transfer.ImportOptions
		asJSON   bool
	)
	user := to.onBehalfOf()
	table := append(settings.Table{{Settings: []*settings.Setting{
		{Name: "if-exists", FlagOnly: true, Kind: settings.Choice(&ifExists, "skip", "fail", "restore"), Default: "fail",
			Usage: "what to do with a room that already exists: skip it; leave it and report a failure; or restore its document from the file, as edits that all its clients see"},
		{Name: "dry-run", FlagOnly: true, Kind: settings.Switch(&o.DryRun), Default: "false", Usage: "change nothing, and report what would happen to each room"},
		{Name: "verify", FlagOnly: true, Kind: settings.Switch(&o.Verify), Default: "false", Usage: "read back each room that is not skipped, and fail if its content differs from its file"},
		{Name: "resume", FlagOnly: true, Kind: settings.Switch(&o.Resume), Default: "false",
			Usage: "resume an interrupted import: rooms already imported from their files count as done, even if edited since. With --if-exists restore, every room that differs from its file is restored"},
		user,
		jsonSwitch(&asJSON, "print the result for each room as JSON"),
	}}}, to.destinationGroups()...)
	return cli.Command{Name: "import", Args: "FOLDER|FILE…", Usage: "import an export, a data folder written by Weft or the published server, or files of single rooms", Table: table, InFile: inServerFile(), Locate: p.locate(&to.target), Run: func(ctx context.Context, sources settings.Sources) (err error) {
		paths, problems := table.Read(sources)
		if err := cmp.Or(cmp.Or(problems...), rejectEmptyFlags([]*settings.Setting{user}), to.check()); err != nil {
			return err
		}
		if len(paths) == 0 {
			return settings.UsageError("a folder is required: weft import FOLDER, or weft import ROOM.json for one room")
		}
		ctx = history.OnBehalfOf(ctx, to.OnBehalfOf)
		o.IfExists = transfer.IfExists(ifExists)
		to.Progress = new(client.Progress) // a node with little memory must evict rooms before it takes more
		var all []transfer.Source
		for _, path := range paths {
			from, closeSource, wrong := openImport(path, p.Stderr)
			if wrong != nil {
				return wrong
			}
			defer func() { err = combineErrors(err, closeSource()) }()
			all = append(all, from)
		}
		rooms, close, err := to.destination(ctx, o.DryRun, p.Stderr)
		if err != nil {
			return err
		}
		defer func() { err = combineErrors(err, close()) }()
		t := p.newTally(asJSON, o.DryRun)
		for _, from := range all {
			if err := t.job().Import(ctx, from, rooms, o); err != nil {
				return t.end(err)
			}
		}
		return t.end(nil)
	}}
}

// openImport opens a folder of rooms, or the file of one room.
func openImport(path string, stderr io.Writer) (from transfer.Source, close func() error, err error) {
	if info, err := os.Stat(path); err == nil && info.IsDir() || err != nil && !inDataFolder(path) {
		return openSource(path, stderr)
	}
	file, err := openRoomFile(path, stderr)
	if err != nil {
		return from, nil, err
	}
	return transfer.FromFile(file), file.Close, nil
}

func (p program) restore() cli.Command {
	var (
		to                          place
		back                        pastState
		file                        string
		keys                        []string
		onlyDeleted, dryRun, asJSON bool
	)
	when := back.settings("the moment of the room's history to go back to")
	user := to.onBehalfOf()
	table := append(settings.Table{{Settings: append(when,
		&settings.Setting{Name: "file", FlagOnly: true, Kind: settings.Text(&file, "FILE"), Usage: "instead of --at: a document as weft export writes it; - for standard input"},
		&settings.Setting{Name: "only-deleted", FlagOnly: true, Kind: settings.Switch(&onlyDeleted), Default: "false",
			Usage: "with --at or --version, restore only what has been deleted since"},
		&settings.Setting{Name: "key", FlagOnly: true, Kind: settings.Repeated(&keys, "KEY"), Usage: "with --at or --version, only this component, or the shape with this id; repeat it for more"},
		dryRunSwitch(&dryRun),
		user,
		jsonSwitch(&asJSON, "print the document's timestamp and the numbers of shapes and components as JSON"),
	)}}, to.destinationGroups()...)
	return cli.Command{Name: "restore", Args: "ROOM", Usage: "put a room back to an earlier moment, a version or a file, as edits that all clients see and that reconnecting clients do not undo", Table: table, InFile: inServerFile(), Locate: p.locate(&to.target), Run: func(ctx context.Context, from settings.Sources) (err error) {
		args, problems := table.Read(from)
		if err := cmp.Or(cmp.Or(problems...), checkArgs("restore", "ROOM", args), rejectEmptyFlags(when), rejectEmptyFlags([]*settings.Setting{user}), back.check(), to.check()); err != nil {
			return err
		}
		ctx = history.OnBehalfOf(ctx, to.OnBehalfOf)
		switch {
		case back.given() && file != "":
			return settings.Invalid("file", "cannot be set together with at or version")
		case back.given() && !to.isServer():
			return settings.UsageError("--at and --version need a running server (--api-url); without one, restore from the file that weft export --at writes")
		case back.given():
			r := &remote{to.target, asJSON}
			return p.withProblem(r, p.restoreEarlier(ctx, r, args[0], back, keys, onlyDeleted, dryRun))
		case onlyDeleted || keys != nil:
			return settings.UsageError("--only-deleted and --key need --at or --version")
		case file == "":
			return settings.UsageError("one of these is required: --at MOMENT, --version NAME or --file FILE")
		}
		s, err := readDocument(ctx, file, p.Stderr)
		if err != nil {
			return err
		}
		at, close, err := to.destination(ctx, dryRun, p.Stderr)
		if err != nil {
			return err
		}
		defer func() { err = combineErrors(err, close()) }()
		ctx, repairs := client.WithRepairs(ctx)
		result, done, err := transfer.Restore(ctx, at.Rooms, args[0], room.Restore{Document: s, DryRun: dryRun})
		if err == nil && !dryRun {
			err = restoreFiles(ctx, file, at.Rooms, args[0])
		}
		if err == nil && dryRun && result == transfer.Created && at.Preview != nil { // no room has seen the document
			_, *repairs, err = at.Preview(ctx, s)
		}
		if err == nil && !asJSON {
			_, err = fmt.Fprint(p.Stdout, repairLines(args[0], *repairs, dryRun))
		}
		switch {
		case err != nil:
		case asJSON:
			err = p.writeJSON(struct {
				room.Restored
				client.Repairs
			}{done, client.RepairsOf(*repairs)})
		case dryRun:
			_, err = fmt.Fprintf(p.Stdout, "nothing was changed; room %s would be %s; %s\n", printable(args[0]), result,
				counts(apiv1.Restored{Created: done.Created, Changed: done.Changed, Deleted: done.Deleted, Entities: apiv1.Entities(done.Entities)}))
		default:
			_, err = fmt.Fprintf(p.Stdout, "room %s is %s, at timestamp %d\n", printable(args[0]), result, done.Timestamp)
		}
		return err
	}}
}

func (p program) undoRenames() cli.Command {
	var table settings.Table
	return cli.Command{Name: "undo-renames", Args: "FOLDER", Usage: "restore the file names that were changed when a data folder was first opened", Table: table, Run: func(_ context.Context, sources settings.Sources) error {
		dirs, problems := table.Read(sources)
		if err := cmp.Or(problems...); err != nil {
			return err
		}
		if len(dirs) != 1 {
			return settings.UsageError("a folder is required: weft undo-renames FOLDER")
		}
		notes, err := store.UndoRenames(dirs[0])
		for _, note := range notes {
			fmt.Fprintln(p.Stdout, note)
		}
		return err
	}}
}

func dryRunSwitch(to *bool) *settings.Setting {
	return &settings.Setting{Name: "dry-run", FlagOnly: true, Kind: settings.Switch(to), Default: "false",
		Usage: "change nothing, and report how many shapes and components would be created, changed and deleted"}
}

func jsonSwitch(to *bool, usage string) *settings.Setting {
	return &settings.Setting{Name: "json", FlagOnly: true, Kind: settings.Switch(to), Default: "false", Usage: usage}
}

// tally counts and reports the results of a transfer.
type tally struct {
	p        program
	asJSON   bool
	dryRun   bool
	progress *progress
	count    map[transfer.Result]int
	rooms    []outcome
	repairs  map[string]rules.List // for JSON, by room, until its result is known
	kept     map[string]string     // likewise

	files       int
	revocations int
	revoked     transfer.Result // what was done with the revocations
	errors      []string        // failures that are not about one of the rooms
}

// outcome is one room's result in the JSON output.
type outcome struct {
	Room   string          `json:"room"`
	Result transfer.Result `json:"result"`
	Error  string          `json:"error,omitempty"`
	Kept   string          `json:"kept,omitempty"` // the file with a deleted room's last exported content
	client.Repairs
}

func (p program) newTally(asJSON, dryRun bool) *tally {
	return &tally{p: p, asJSON: asJSON, dryRun: dryRun, progress: newProgress(p.Stderr), count: map[transfer.Result]int{}, rooms: []outcome{}, repairs: map[string]rules.List{}, kept: map[string]string{}}
}

func (t *tally) job() *transfer.Job {
	return &transfer.Job{
		Each: t.each, Repaired: t.repaired, Kept: t.addKept, OnError: t.addError, IsFatal: isFatal,
		Files:       t.addFiles,
		Revocations: func(n int, result transfer.Result) { t.revocations, t.revoked = t.revocations+n, result },
	}
}

func (t *tally) addFiles(n int) {
	t.files += n
	t.progress.update("%s; files: %d copied", t.summary(), t.files)
}

func (t *tally) addError(err error) {
	t.progress.clear()
	t.errors = append(t.errors, shorttext.OneLine(err))
	fmt.Fprintf(t.p.Stderr, "weft: %s\n", shorttext.OneLine(err))
}

func (t *tally) repaired(id string, repairs rules.List) {
	if t.asJSON {
		t.repairs[id] = repairs
		return
	}
	t.progress.clear()
	fmt.Fprint(t.p.Stdout, repairLines(id, repairs, t.dryRun))
}

func (t *tally) addKept(id, path string) {
	if t.asJSON {
		t.kept[id] = path
		return
	}
	t.progress.clear()
	fmt.Fprintf(t.p.Stdout, "room %s was deleted; its last export is kept in %s, for weft restore --file\n", printable(id), printable(path))
}

func (t *tally) each(id string, result transfer.Result, err error) {
	t.count[result]++
	one := outcome{Room: id, Result: result, Kept: t.kept[id], Repairs: client.RepairsOf(t.repairs[id])}
	delete(t.repairs, id)
	delete(t.kept, id)
	if err != nil {
		t.progress.clear()
		one.Error = shorttext.OneLine(withField(err))
		fmt.Fprintf(t.p.Stderr, "weft: room %q: %s\n", shorttext.Truncate(id, shorttext.MaxError), one.Error)
	}
	if t.asJSON || t.dryRun {
		t.rooms = append(t.rooms, one)
	}
	t.progress.update("%s", t.summary())
}

// summary summarizes the number of rooms per result.
func (t *tally) summary() string {
	var parts []string
	for _, r := range []transfer.Result{transfer.Exported, transfer.Created, transfer.Restored, transfer.Deleted, transfer.Unchanged, transfer.Skipped, transfer.Failed} {
		if n := t.count[r]; n > 0 {
			parts = append(parts, fmt.Sprintf("%d %s", n, r))
		}
	}
	if len(parts) == 0 {
		return "no rooms"
	}
	return "rooms: " + strings.Join(parts, ", ")
}

// end prints the final report. It returns an error if anything failed or was not attempted.
func (t *tally) end(err error) error {
	t.progress.clear()
	slices.SortFunc(t.rooms, func(a, b outcome) int { return strings.Compare(a.Room, b.Room) })
	if t.asJSON {
		e := json.NewEncoder(t.p.Stdout)
		e.SetEscapeHTML(false)
		e.SetIndent("", "  ")
		if wrong := e.Encode(struct {
			Rooms       []outcome `json:"rooms"`
			Files       int       `json:"files,omitempty"`
			Revocations int       `json:"revocations,omitempty"`
			Errors      []string  `json:"errors,omitempty"`
		}{t.rooms, t.files, t.revocations, t.errors}); wrong != nil {
			return wrong
		}
	} else {
		for _, r := range t.rooms {
			fmt.Fprintf(t.p.Stdout, "%-10s%s\n", r.Result, printable(r.Room))
		}
		sum := t.summary()
		if t.files > 0 {
			sum += fmt.Sprintf("; files: %d copied", t.files)
		}
		if t.revocations > 0 {
			sum += fmt.Sprintf("; revocations: %d %s", t.revocations, t.revoked)
		}
		if t.dryRun {
			sum = "nothing was changed; " + strings.Replace(sum, "rooms:", "expected result:", 1)
		}
		fmt.Fprintln(t.p.Stdout, sum)
	}
	if err != nil {
		return fmt.Errorf("not all rooms were processed: %w", err)
	}
	if t.count[transfer.Failed] > 0 || len(t.errors) > 0 {
		return cli.ErrReported
	}
	return nil
}

// combineErrors combines two errors, the first of which may already have been reported.
func combineErrors(err, second error) error {
	if second != nil && errors.Is(err, cli.ErrReported) {
		return second
	}
	return errors.Join(err, second)
}
