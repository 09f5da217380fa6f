package postgres

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"sync/atomic"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/weftsync/weft/internal/flow"
	"github.com/weftsync/weft/internal/storage/wal"
	"github.com/weftsync/weft/store/archive"
	"github.com/weftsync/weft/store/archive/internal/format"
)

const (
	// A row is one commit. Vacuum does not truncate the table, since its lock would block commits.
	createLog = `CREATE TABLE IF NOT EXISTS weft_wal (segment bigint, start bigint, body bytea NOT NULL, PRIMARY KEY (segment, start)) WITH (vacuum_truncate = false)`
	// logPrivileges has a row if the table exists, which says whether the user may write it.
	logPrivileges = `SELECT bool_and(has_table_privilege(t, r))::text FROM to_regclass('weft_wal') t, unnest('{SELECT,INSERT,UPDATE,DELETE}'::text[]) r WHERE t IS NOT NULL GROUP BY t`

	// fenced begins every write. lease has a row only while the lease record has the node's token. The row's lock makes
	// a takeover wait for the commit, so the successor reads every commit that the node can ever make.
	fenced = `WITH lease AS (SELECT FROM weft_objects WHERE key = '` + format.LeaseRecordKey + `' AND position(convert_to($1::text, 'UTF8') IN body) > 0 FOR SHARE)`
	// dropRows removes the rows of a segment, except the row that starts at $3.
	dropRows = `, gone AS (DELETE FROM weft_wal WHERE segment = $2::bigint AND start <> $3::bigint AND EXISTS (SELECT FROM lease))`
	putRow   = ` INSERT INTO weft_wal SELECT $2::bigint, $3::bigint, $6::bytea FROM lease ON CONFLICT (segment, start) DO UPDATE SET body = excluded.body
		RETURNING extract(epoch FROM pg_postmaster_start_time())::text, ` + hasSentinel + `::text`
	// hasSentinel looks for the sentinel row ($4, $5).
	hasSentinel = `EXISTS (SELECT FROM weft_wal w WHERE w.segment = $4::bigint AND w.start = $5::bigint)`
	// moveSentinel gives the marker's row a new start, unless the previous sentinel is lost.
	moveSentinel = `, moved AS (UPDATE weft_wal SET start = $3::bigint WHERE segment = $2::bigint AND EXISTS (SELECT FROM lease) AND ` + hasSentinel + `)`
	// unlessFenced ends a statement that inserts nothing.
	unlessFenced = ` SELECT ''::text FROM lease`

	// salvageLog keeps the rows that can be read, page by page, except the marker that says that the log is complete.
	salvageLog = `DO $$
DECLARE
	place tid;
BEGIN
	LOCK weft_wal;
	SET LOCAL enable_seqscan = off;
	CREATE TEMP TABLE weft_wal_kept (LIKE weft_wal) ON COMMIT DROP;
	FOR page IN 0 .. pg_relation_size('weft_wal') / current_setting('block_size')::int LOOP
		BEGIN
			FOR place IN SELECT ctid FROM weft_wal WHERE ctid = ANY (ARRAY(SELECT format('(%s,%s)', page, n)::tid FROM generate_series(1, 1200) n)) LOOP
				BEGIN
					INSERT INTO weft_wal_kept SELECT segment, start, body || '' FROM weft_wal WHERE ctid = place AND segment <> 0;
				EXCEPTION WHEN data_corrupted THEN NULL;
				END;
			END LOOP;
		EXCEPTION WHEN data_corrupted THEN NULL;
		END;
	END LOOP;
	TRUNCATE weft_wal;
	INSERT INTO weft_wal SELECT * FROM weft_wal_kept;
END $$`
)

// LogSegments returns the place for a single node's write-ahead log. Only Weft's own packages can use it.
func (b *Backend) LogSegments(token string) wal.Segments {
	return &logTable{backend: b, token: token, lock: flow.NewSemaphore(1)}
}

// logTable implements [wal.Segments].
//
// A failover or a restore loses a database's latest commits, so a database that has the row of the last append has all
// earlier rows. Each append looks for that row, the sentinel. Before the sentinel is removed, the marker's row becomes
// the sentinel.
type logTable struct {
	backend *Backend
	token   string
	damaged atomic.Bool // the table was rebuilt since the last append

	lock     *flow.Semaphore // guards the fields below
	sentinel rowKey
	server   string // the start time of the server that had the last append, or else the marker; empty before either
}

type rowKey struct{ segment, start int64 }

const markerSegment = 0

// newMarkerRow returns a key that no earlier state of the table has. The marker has one row, whose start no reader needs.
func newMarkerRow() rowKey { return rowKey{markerSegment, rand.Int64()} }

func (t *logTable) Prepare(ctx context.Context) error {
	found, err := t.backend.run(ctx, statement{sql: logPrivileges})
	switch {
	case err != nil:
		return err
	case len(found.Rows) > 0 && string(found.Rows[0][0]) != "true":
		return fmt.Errorf("%w: grant the user SELECT, INSERT, UPDATE and DELETE on weft_wal", wal.ErrUnfit)
	case len(found.Rows) == 0:
		if _, err := t.backend.run(ctx, statement{sql: createLog}); errors.Is(err, archive.ErrUnfit) {
			return fmt.Errorf("%w: the user may not create the table weft_wal: have an administrator run `%s`, and grant the user SELECT, INSERT, UPDATE and DELETE on it", wal.ErrUnfit, createLog)
		} else if err != nil {
			return err
		}
	}
	return t.backend.revokePublicAccess(ctx, "weft_wal")
}

// run executes a statement, and makes the advice in its error name the log's table.
func (t *logTable) run(ctx context.Context, s statement) (outcome, error) {
	out, err := t.backend.run(ctx, s)
	switch failure, _ := errors.AsType[*pgconn.PgError](err); {
	case isDamagedPage(err):
		return out, fmt.Errorf("%w: %s: %w", wal.ErrUnreadable, t.salvage(ctx), err)
	case errors.Is(err, errNoTable):
		return out, errors.New("the table weft_wal or weft_objects was removed: restart this node")
	case failure != nil && failure.Code == "42501": // insufficient_privilege
		return out, fmt.Errorf("%w: %w: give the user the same rights on weft_wal as on weft_objects", archive.ErrUnfit, failure)
	}
	return out, err
}

// salvage rebuilds a damaged table if this process holds the archive, and describes the outcome.
func (t *logTable) salvage(ctx context.Context) string {
	if t.token == "" {
		return "start the node, which keeps the readable rows"
	}
	t.damaged.Store(true)
	if _, err := t.backend.run(ctx, statement{sql: salvageLog}); err != nil {
		return fmt.Sprintf("it cannot be rebuilt, which needs the rights TRUNCATE and TEMPORARY (%v)", err)
	}
	return "it was rebuilt from its readable rows, and pages will resend the other changes"
}

func (t *logTable) List(ctx context.Context) (segments []int64, err error) {
	if found, err := t.run(ctx, statement{sql: logPrivileges}); err != nil || len(found.Rows) == 0 {
		return nil, err
	}
	found, err := t.run(ctx, statement{sql: `SELECT segment::text FROM weft_wal GROUP BY segment`})
	if err != nil {
		return nil, err
	}
	for _, row := range found.Rows {
		n, _ := strconv.ParseInt(string(row[0]), 10, 64) // a bigint
		segments = append(segments, n)
	}
	return segments, nil
}

func (t *logTable) Read(ctx context.Context, segment int64) (data []byte, err error) {
	found, err := t.run(ctx, statement{sql: `SELECT body FROM weft_wal WHERE segment = $1 ORDER BY start`, args: []string{strconv.FormatInt(segment, 10)}})
	if err != nil {
		return nil, err
	}
	parts := make([][]byte, len(found.Rows))
	for i, row := range found.Rows {
		parts[i] = row[0]
	}
	return slices.Concat(parts...), nil
}

func (t *logTable) Append(ctx context.Context, segment, offset int64, data []byte) error {
	if err := t.lock.Acquire(ctx); err != nil {
		return err
	}
	defer t.lock.Release()
	key := rowKey{segment, offset}
	row, err := t.write(ctx, statement{sql: fenced + putRow, body: data, urgent: true}, key, t.sentinel)
	if err != nil {
		return err
	}
	was := t.server
	t.server = string(row[0])
	t.sentinel = key
	switch {
	case t.damaged.Swap(false), was != "" && string(row[1]) != "true":
		return wal.ErrLost
	case was != "" && was != t.server:
		return wal.ErrRestarted
	}
	return nil
}

func (t *logTable) Replace(ctx context.Context, segment int64, data []byte) error {
	if segment == markerSegment && len(data) > 0 {
		return t.putMarker(ctx, data)
	}
	if err := t.preserveSentinel(ctx, segment); err != nil {
		return err
	}
	if len(data) == 0 {
		_, err := t.write(ctx, statement{sql: fenced + dropRows + unlessFenced}, rowKey{segment, -1})
		return err
	}
	_, err := t.write(ctx, statement{sql: fenced + dropRows + putRow, body: data}, rowKey{segment, 0}, rowKey{})
	return err
}

// putMarker writes the marker, which is the sentinel until the first append.
func (t *logTable) putMarker(ctx context.Context, data []byte) error {
	if err := t.lock.Acquire(ctx); err != nil {
		return err
	}
	defer t.lock.Release()
	t.backend.logging.Store(true)
	key := newMarkerRow()
	row, err := t.write(ctx, statement{sql: fenced + dropRows + putRow, body: data, urgent: true}, key, t.sentinel)
	switch {
	case err != nil:
		return err
	case t.server == "":
		t.server = string(row[0])
		t.sentinel = key
	case string(row[1]) == "true": // otherwise the next append reports the loss
		t.sentinel = key
	}
	return nil
}

// preserveSentinel must be called before a segment is replaced. If the sentinel is in that segment, the marker's row
// becomes the sentinel.
func (t *logTable) preserveSentinel(ctx context.Context, segment int64) error {
	if err := t.lock.Acquire(ctx); err != nil {
		return err
	}
	defer t.lock.Release()
	if segment == markerSegment || segment != t.sentinel.segment {
		return nil
	}
	key := newMarkerRow()
	if _, err := t.write(ctx, statement{sql: fenced + moveSentinel + unlessFenced, urgent: true}, key, t.sentinel); err != nil {
		return err
	}
	t.sentinel = key
	return nil
}

// write runs a statement that returns a row unless it is fenced. Its parameters are the token, the keys and the body.
func (t *logTable) write(ctx context.Context, s statement, keys ...rowKey) (row [][]byte, err error) {
	if t.token == "" {
		return nil, archive.ErrFenced
	}
	s.args = []string{t.token}
	for _, key := range keys {
		s.args = append(s.args, strconv.FormatInt(key.segment, 10), strconv.FormatInt(key.start, 10))
	}
	switch done, err := t.run(ctx, s); {
	case err != nil:
		return nil, err
	case len(done.Rows) == 0:
		return nil, archive.ErrFenced
	default:
		return done.Rows[0], nil
	}
}

func (*logTable) Name(segment int64) string {
	return fmt.Sprintf("segment %d of the table weft_wal", segment)
}
