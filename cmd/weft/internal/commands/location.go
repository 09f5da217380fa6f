package commands

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math"
	"os"
	"strings"
	"sync"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/weftsync/weft/cluster"
	client "github.com/weftsync/weft/cmd/weft/internal/api"
	"github.com/weftsync/weft/cmd/weft/internal/settings"
	"github.com/weftsync/weft/cmd/weft/internal/transfer"
	"github.com/weftsync/weft/internal/assembly"
	"github.com/weftsync/weft/internal/assembly/revoke"
	"github.com/weftsync/weft/internal/driver"
	"github.com/weftsync/weft/internal/engine/policy"
	"github.com/weftsync/weft/internal/engine/rules"
	"github.com/weftsync/weft/internal/storage/wal"
	"github.com/weftsync/weft/internal/text/shorttext"
	"github.com/weftsync/weft/internal/wire/apiv1"
	"github.com/weftsync/weft/room"
	"github.com/weftsync/weft/room/history"
	"github.com/weftsync/weft/room/protocol"
	"github.com/weftsync/weft/room/rulesfile"
	"github.com/weftsync/weft/store"
	"github.com/weftsync/weft/store/archive"
)

// place is where a command finds rooms: a running server or, if none is running, its storage.
type place struct {
	target
	dataDir, redisFile, caFile string
	rulesFile                  string
	redis                      *redis.UniversalOptions
	cert                       settings.RedisCert
	cluster                    cluster.Config
	archive                    settings.Archive
	rules                      *room.Rules // for writing without a server; may be nil
	table                      settings.Table
}

// groups returns the settings that select the place. The direct storage settings are flags only, so
// that a variable meant for the server cannot make a command bypass it.
func (p *place) groups() settings.Table {
	p.table = settings.Table{p.group(), {Heading: "Without a server", Settings: []*settings.Setting{
		{Name: "data-dir", FlagOnly: true, Kind: settings.Text(&p.dataDir, "FOLDER"),
			Usage: "data folder of one node, instead of a server"},
		{Name: "redis-url", FlagOnly: true, Secret: true, Field: "cluster.Config.Redis", Kind: settings.Redis(&p.redis),
			Usage: "Redis of a cluster, instead of a server. Other users of the machine can see flags, so prefer the file"},
		{Name: "redis-url-file", FlagOnly: true, Kind: settings.Text(&p.redisFile, "FILE"), Usage: "file with the redis-url"},
		{Name: "redis-ca-file", FlagOnly: true, Kind: settings.Text(&p.caFile, "FILE"), Usage: "CA certificates (PEM) for verifying Redis, instead of the system's"},
		{Name: "redis-cert-file", FlagOnly: true, Kind: settings.Text(&p.cert.CertFile, "FILE"), Usage: settings.RedisCertUsage},
		{Name: "redis-key-file", FlagOnly: true, Kind: settings.Text(&p.cert.KeyFile, "FILE"), Usage: settings.RedisKeyUsage},
		{Name: "redis-tls-skip-verify", FlagOnly: true, Kind: settings.Switch(&p.cert.SkipVerify), Default: "false", Usage: settings.RedisSkipVerifyUsage},
		{Name: "redis-prefix", FlagOnly: true, Kind: settings.NonEmpty(&p.cluster.Prefix, "TEXT"), Default: "weft:", Field: "cluster.Config.Prefix", Usage: "prefix of the cluster's keys"},
		{Name: "cluster-id", FlagOnly: true, Kind: settings.Text(&p.cluster.ClusterID, "TEXT"), Field: "cluster.Config.ClusterID", Usage: "the nodes' cluster-id, if they have one"},
	}}}
	p.table[1].Settings = append(p.table[1].Settings, p.archive.Flags("archive-url",
		"archive of one node, instead of a server; with redis-url, the cluster's archive. An export can read just the archive while nodes run, but then lacks their latest changes")...)
	return p.table
}

// destinationGroups is like groups, for a command that imports documents.
func (p *place) destinationGroups() settings.Table {
	p.groups()
	p.table[1].Settings = append(p.table[1].Settings, &settings.Setting{Name: "rules-file", FlagOnly: true, Kind: settings.Text(&p.rulesFile, "FILE"),
		Usage: "the server's rules file; documents that break the rules are repaired before they are written"})
	return p.table
}

// check finds conflicting settings and reads the named files.
func (p *place) check() error {
	var named []string
	if strings.HasPrefix(p.url.From(), "--") {
		named = append(named, p.url.Name)
	}
	for _, s := range p.table[1].Settings[:3] {
		if s.IsSet() {
			named = append(named, s.Name)
		}
	}
	if p.archive.Given(p.table) && p.redis == nil && p.redisFile == "" {
		named = append(named, "archive-url")
	}
	if len(named) > 1 {
		return settings.Invalid(named[0], "cannot be set together with %s: choose one location for the rooms", named[1])
	}
	var err error
	p.redis, err = withFiles(p.redis, p.redisFile, p.caFile, p.cert)
	if err := cmp.Or(err, p.archive.ReadFile(p.table)); err != nil || p.rulesFile == "" {
		return err
	}
	if p.isServer() {
		return settings.Invalid("rules-file", "needs data-dir, redis-url or archive-url: a server has its own rules")
	}
	if p.rules, err = rulesfile.Load(p.rulesFile); err != nil {
		return settings.Invalid("rules-file", "%w", err)
	}
	return nil
}

// withFiles returns the Redis options after applying the optional URL file, CA file and
// client certificate.
func withFiles(o *redis.UniversalOptions, urlFile, caFile string, cert settings.RedisCert) (_ *redis.UniversalOptions, err error) {
	if urlFile != "" {
		if o, err = readInto(urlFile, settings.RedisURL); err != nil {
			return nil, settings.Invalid("redis-url-file", "the file %w", err)
		}
	}
	if err := cert.Apply(o); err != nil {
		return nil, err
	}
	if caFile == "" || o == nil {
		return o, nil
	}
	_, err = readInto(caFile, func(pem []byte) (any, error) { return nil, cluster.TrustOnly(o, pem) })
	if err != nil {
		return nil, settings.Invalid("redis-ca-file", "%w", err)
	}
	return o, nil
}

// readInto reads a small file.
func readInto[T any](path string, use func([]byte) (T, error)) (v T, err error) {
	text, err := settings.ReadFile(path, 1<<20)
	if err != nil {
		return v, err
	}
	return use(text)
}

// isFatal reports whether err makes it pointless to try other rooms.
func isFatal(err error) bool {
	return errors.Is(err, client.ErrUnreachable) || errors.Is(err, store.ErrFolderGone) || errors.Is(err, room.ErrClosed)
}

// rooms opens the place for writing or, in a dry run, for inspection. The caller must call close.
func (p *place) rooms(ctx context.Context, dryRun bool, stderr io.Writer) (to transfer.Destination, close func() error, err error) {
	switch {
	case p.dataDir != "" && dryRun:
		return inspectFolder(p.dataDir, p.rules)
	case p.dataDir != "":
		return openFolder(ctx, p.dataDir, p.rules, stderr)
	case p.archive.URL != "":
		return p.withArchive(ctx, dryRun, stderr)
	case p.redis != nil:
		return p.joinAlone(ctx, stderr)
	}
	return transfer.Destination{Rooms: &p.Client, Revocations: p.Revocations()}, func() error { return nil }, nil
}

// destination is like rooms, for documents that the place's rules are to repair.
func (p *place) destination(ctx context.Context, dryRun bool, stderr io.Writer) (to transfer.Destination, close func() error, err error) {
	for _, warning := range p.rules.Warnings() {
		fmt.Fprintln(stderr, "weft: rules-file:", warning)
	}
	to, close, err = p.rooms(ctx, dryRun, stderr)
	if p.isServer() {
		mode, _ := p.RulesMode(ctx) // the next request reports a server that cannot be used
		if p.Repair = mode == client.Enforced; p.Repair {
			to.Preview = p.Preview
		}
	} else if set := rules.Current(p.rules); set != nil && !set.Report {
		to.Preview = func(_ context.Context, s *room.Snapshot) (_ *room.Snapshot, found rules.List, _ error) {
			if r := policy.NewRepair(s, set, true); r.Found != nil {
				found.Add(r.Found, 0)
				s = r.Snapshot()
			}
			return s, found, nil
		}
	}
	return to, close, err
}

// source opens the place for reading.
func (p *place) source(ctx context.Context, stderr io.Writer) (from transfer.Source, close func() error, err error) {
	if p.dataDir != "" {
		return openSource(p.dataDir, stderr)
	}
	if p.archive.URL != "" && p.redis == nil {
		a, closeArchive, err := openArchive(ctx, p.archive.URL)
		if err != nil {
			return from, nil, err
		}
		warnOfMissingWAL(ctx, a, stderr)
		return transfer.FromArchive(a), func() error { closeArchive(); return nil }, nil
	}
	at, close, err := p.rooms(ctx, false, stderr)
	return transfer.FromPlace(at), close, err
}

// isServer reports whether the place is a running server.
func (p *place) isServer() bool { return p.dataDir == "" && p.redis == nil && p.archive.URL == "" }

// sourceAt opens the place for reading named rooms at an earlier moment. It prints which state it uses for each.
func (p *place) sourceAt(ctx context.Context, e pastState, out io.Writer) (from transfer.Source, close func() error, err error) {
	var printMu sync.Mutex // rooms are read in parallel
	say := func(id string, s *room.Snapshot) {
		printMu.Lock()
		defer printMu.Unlock()
		fmt.Fprintf(out, "room %s: %s\n", printable(id), stateTaken(apiv1.Point(history.PointOf(s))))
	}
	switch {
	case p.isServer():
		from.Files = transfer.FilesAt(&p.Client)
		from.Exporter = exportFunc(func(ctx context.Context, id string) (*room.Snapshot, error) {
			s, err := p.DocumentAt(ctx, id, e.query())
			if err == nil {
				say(id, s)
			}
			return s, err
		})
		return from, func() error { return nil }, nil
	case p.archive.URL == "" || p.redis != nil:
		return from, nil, settings.UsageError("earlier moments are read from a running server (--api-url), or from its archive alone (--archive-url)")
	}
	a, closeArchive, err := openArchive(ctx, p.archive.URL)
	if err != nil {
		return from, nil, err
	}
	warnOfMissingWAL(ctx, a, out)
	tails, err := wal.Read(ctx, a.Traits().Log().Last(ctx))
	if err != nil {
		closeArchive()
		return from, nil, err
	}
	from.Files = transfer.FromArchive(a).Files
	from.Exporter = exportFunc(func(ctx context.Context, id string) (*room.Snapshot, error) {
		previewed, err := a.Traits().Log().Preview(ctx, tails, id)
		view, _ := previewed.(*archive.Archive)
		if errors.Is(err, room.ErrBadSnapshot) { // an earlier moment may still be intact
			view = a
		} else if err != nil {
			return nil, err
		}
		s, err := view.DocumentAt(ctx, id, e.moment(), nil)
		if err != nil {
			return nil, err
		}
		say(id, s)
		return s.AsRead(nil), nil
	})
	return from, func() error { closeArchive(); return nil }, nil
}

// exportFunc is a [transfer.Exporter] that cannot list its rooms.
type exportFunc func(ctx context.Context, id string) (*room.Snapshot, error)

func (f exportFunc) Export(ctx context.Context, id string) (*room.Snapshot, error) { return f(ctx, id) }

func (exportFunc) ExportIDs(context.Context, room.ListOptions) (ids []string, more bool, err error) {
	return nil, false, room.ErrNotListed
}

// openSource opens a folder read-only.
func openSource(dir string, stderr io.Writer) (from transfer.Source, close func() error, err error) {
	folder, err := store.OpenFolder(dir)
	if err != nil {
		return from, nil, withInUseAdvice(err)
	}
	if folder.NotAllSaved() {
		fmt.Fprintf(stderr, "weft: the last process to use %s did not shut down cleanly, so the last changes of some rooms may be missing\n", dir)
	}
	return transfer.FromFolder(folder), folder.Close, nil
}

// withInUseAdvice adds advice to the error for a folder that another process is using.
func withInUseAdvice(err error) error {
	if errors.Is(err, store.ErrInUse) {
		return fmt.Errorf("%w: use that server's API (--api-url), or stop it first", err)
	}
	return err
}

// readOnly is a storage that rejects saves.
type readOnly func(ctx context.Context, id string) (*room.Snapshot, error)

func (load readOnly) Load(ctx context.Context, id string) (*room.Snapshot, error) {
	return load(ctx, id)
}

func (readOnly) Save(context.Context, string, *room.Snapshot) error {
	return errors.New("changes are not allowed")
}

// inspectFolder opens a folder to see which rooms it has. It need not exist.
func inspectFolder(dir string, ruleSet *room.Rules) (to transfer.Destination, close func() error, err error) {
	config, closeFolder := room.Config{IdleTimeout: evictAfter, Limits: unlimited(), Rules: ruleSet}, func() error { return nil }
	to.Revocations = revoke.New(nil)
	if _, err := os.Stat(dir); !errors.Is(err, fs.ErrNotExist) {
		folder, err := store.OpenFolder(dir)
		if err != nil {
			return to, nil, withInUseAdvice(err)
		}
		config.Storage, closeFolder = readOnly(folder.LoadStored), folder.Close
		to.Revocations = transfer.FromFolder(folder).Revocations
	}
	rooms := room.NewManager(withoutMemoryLimit(config))
	to.Rooms = rooms
	return to, func() error {
		return errors.Join(rooms.CloseAll(context.Background(), protocol.CloseNormal), closeFolder())
	}, nil
}

// unlimited returns limits that admit any room that some server once accepted.
func unlimited() room.Limits {
	return room.Limits{Limits: protocol.Limits{MaxMessageBytes: math.MaxInt32, MaxBufferLength: math.MaxInt32}, MaxDocumentBytes: math.MaxInt32}
}

const (
	// evictAfter is how long a room stays in memory after it is written.
	evictAfter = time.Millisecond
	// closeTimeout is the timeout for closing storage that was opened directly.
	closeTimeout = 30 * time.Second
	// joinExplainDelay is longer than the waits of an ordinary start as a cluster's node.
	joinExplainDelay = 2 * time.Second
	// archiveTimeout is the time for writing a cluster's rooms to its archive after a command.
	archiveTimeout = 30 * time.Minute
	// commandNode is the name under which a command acts as a node.
	commandNode = "weft-command"
)

func openFolder(ctx context.Context, dir string, ruleSet *room.Rules, stderr io.Writer) (to transfer.Destination, close func() error, err error) {
	files, err := store.NewFile(dir)
	if err != nil {
		return to, nil, withInUseAdvice(err)
	}
	for _, note := range files.Notes() {
		fmt.Fprintf(stderr, "weft: %s\n", note)
	}
	to, close = openManager(ctx, files, func(context.Context) error { return files.Close() }, ruleSet, stderr)
	return to, close, nil
}

// withArchive opens the rooms of a cluster that has an archive, or of a single node's archive.
func (p *place) withArchive(ctx context.Context, dryRun bool, stderr io.Writer) (to transfer.Destination, close func() error, err error) {
	a, closeArchive, err := openArchive(ctx, p.archive.URL)
	if err != nil && p.redis != nil {
		err = withLostArchiveAdvice(err)
	}
	if err != nil {
		return to, nil, err
	}
	if p.redis != nil || !dryRun {
		err = requireNoHolder(ctx, a)
	}
	var closeRooms func() error
	switch {
	case err != nil:
	case p.redis != nil:
		p.cluster.Storage = a
		to, closeRooms, err = p.joinAlone(ctx, stderr)
	case dryRun:
		rooms := room.NewManager(withoutMemoryLimit(room.Config{Storage: loadFrom(transfer.FromArchive(a)), IdleTimeout: evictAfter, Limits: unlimited(), Rules: p.rules}))
		to = transfer.Destination{Rooms: rooms, Revocations: transfer.FromArchive(a).Revocations}
		closeRooms = func() error { return rooms.CloseAll(context.Background(), protocol.CloseNormal) }
	default:
		to, closeRooms, err = openAlone(ctx, a, p.rules, stderr)
	}
	if err != nil {
		closeArchive()
		return to, nil, err
	}
	return to, func() error {
		defer closeArchive()
		return closeRooms()
	}, nil
}

// requireNoHolder returns an error if the command would fence a node that may be running.
func requireNoHolder(ctx context.Context, a *archive.Archive) error {
	name, held, err := a.Holder(ctx)
	if err != nil || !held || name == commandNode { // an interrupted command may be repeated
		return err
	}
	return fmt.Errorf("this archive is in use by the node %q: use its API (--api-url), or stop it first; "+
		"if it did not stop cleanly, run `weft archive init --release`", name)
}

// openAlone makes this process the archive's only node for the duration of the command.
func openAlone(ctx context.Context, a *archive.Archive, ruleSet *room.Rules, stderr io.Writer) (to transfer.Destination, close func() error, err error) {
	single, err := a.Single(ctx, archive.SingleConfig{Name: commandNode})
	if err != nil {
		return to, nil, err
	}
	to, close = openManager(ctx, single, single.Close, ruleSet, stderr)
	return to, close, nil
}

// joinAlone makes this process the cluster's only node for the duration of the command, so that it
// reads the data in Redis exactly as a node would.
func (p *place) joinAlone(ctx context.Context, stderr io.Writer) (to transfer.Destination, close func() error, err error) {
	redis.SetLogger(discardRedisLog{})
	explainAt := time.Now().Add(joinExplainDelay)
	starting, onWait, cancel := assembly.JoinTimeout(ctx, closeTimeout, func(why error) {
		switch {
		case errors.Is(why, cluster.ErrMigrating):
			fmt.Fprintf(stderr, "weft: %s\n", why)
		case time.Now().After(explainAt):
			explainAt = time.Now().Add(closeTimeout)
			noteWait(stderr, shorttext.OneLine(why))
		}
	}, fmt.Errorf("timeout after %s", closeTimeout))
	defer cancel()
	names, err := cluster.Living(starting, p.redis, p.cluster.Prefix)
	if err != nil {
		return to, nil, err
	}
	if len(names) > 0 {
		return to, nil, fmt.Errorf("this Redis is in use by running nodes, such as %s: use their API (--api-url), or stop them first", names[0])
	}
	remarks, err := cluster.ExamineLayout(starting, p.redis, p.cluster.Prefix)
	if err != nil {
		return to, nil, err
	}
	for _, r := range remarks {
		if !r.Unfit { // Join fails with those
			fmt.Fprintf(stderr, "weft: Redis %s\n", r.Text)
		}
	}
	c := p.cluster
	if c.Storage == nil {
		if uses, err := cluster.UsesArchive(starting, p.redis, c.Prefix); err != nil || uses {
			return to, nil, cmp.Or(err, withLostArchiveAdvice(errNeedsArchive))
		}
	}
	c.OnWait = onWait
	c.RedisVolatile = true // only a node refuses a Redis for that
	c.Redis, c.NodeName, c.GossipListen, c.PeerListen = p.redis, commandNode, "127.0.0.1:0", "127.0.0.1:0"
	c.Limits, c.RoomIdleTimeout, c.Rules = unlimited(), evictAfter, p.rules
	node, err := cluster.Join(starting, driver.Within(driver.NewEnv(commandNode, nil), c))
	if err != nil {
		return to, nil, err
	}
	return transfer.Destination{Rooms: node, Revocations: revoke.New(node)}, func() error {
		timeout := closeTimeout
		if c.Storage != nil {
			timeout = archiveTimeout
		}
		ctx, cancel := context.WithTimeout(context.Background(), timeout)
		defer cancel()
		return node.Leave(ctx, protocol.CloseRestart)
	}, nil
}

// discardRedisLog discards the Redis client's log messages. The returned errors cover them.
type discardRedisLog struct{}

func (discardRedisLog) Printf(context.Context, string, ...any) {}
