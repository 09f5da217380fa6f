// Package postgres keeps an archive in the table weft_objects of a PostgreSQL database.
//
// It needs SELECT, INSERT, UPDATE and DELETE on that table. The URL's search_path chooses its schema.
// It works through a pooler in transaction mode, such as PgBouncer.
package postgres

import (
	"context"
	"errors"
	"math/rand/v2"
	"strconv"
	"sync/atomic"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/weftsync/weft/internal/flow"
	"github.com/weftsync/weft/store/archive"
)

// Backend is an [archive.Backend]. Each write draws a random tag, so that none recurs after a delete.
type Backend struct {
	pool     *pgxpool.Pool
	slots    *flow.Semaphore    // one for each connection that the pool may have; see [Backend.acquire]
	settings *map[string]string // of the server, for each transaction; a pointer keeps Backend comparable
	login    *atomic.Pointer[login]
	place    string // the URL without the login

	// Once a write-ahead log is in use, the other statements leave it one connection of the pool.
	logging  *atomic.Bool
	ordinary *flow.Semaphore
}

// FreeConnections closes each connection as soon as it is idle. Later calls open new connections.
func (b *Backend) FreeConnections() { b.pool.Reset() }

// Close waits for the calls in progress and closes the connections.
func (b *Backend) Close() { b.pool.Close() }

// Get implements [archive.Backend].
func (b *Backend) Get(ctx context.Context, key string, maxBytes int64) (body []byte, tag archive.Tag, err error) {
	if body, tag, err = b.get(ctx, key, maxBytes); isDamagedPage(err) {
		return b.getDamaged(ctx, key, maxBytes)
	}
	return body, tag, err
}

func (b *Backend) get(ctx context.Context, key string, maxBytes int64) ([]byte, archive.Tag, error) {
	// The server knows the length of a value without reading it.
	found, err := b.run(ctx, statement{
		sql:  `SELECT tag::text, CASE WHEN octet_length(body) <= $2::bigint THEN body END FROM weft_objects WHERE key = $1`,
		args: []string{key, strconv.FormatInt(maxBytes, 10)},
	})
	switch {
	case err != nil:
		return nil, "", err
	case len(found.Rows) == 0:
		return nil, "", archive.ErrNotFound
	case found.Rows[0][1] == nil:
		return nil, "", archive.ErrTooLarge
	}
	return found.Rows[0][1], archive.Tag(found.Rows[0][0]), nil
}

// Tag returns an object's tag without reading the object; see [archive.Backend].
func (b *Backend) Tag(ctx context.Context, key string) (archive.Tag, error) {
	found, err := b.run(ctx, statement{sql: `SELECT tag::text FROM weft_objects WHERE key = $1`, args: []string{key}})
	if err != nil || len(found.Rows) == 0 {
		return "", err
	}
	return archive.Tag(found.Rows[0][0]), nil
}

// Both statements also succeed on a row that has the new tag already, so that they can be repeated.
const (
	insert = `INSERT INTO weft_objects (key, tag, body) VALUES ($1, $2, $3) ON CONFLICT (key) DO UPDATE SET tag = $2 WHERE weft_objects.tag = $2`
	update = `UPDATE weft_objects SET tag = $2, body = $4 WHERE key = $1 AND (tag::text = $3 OR tag = $2)`
)

// Put implements [archive.Backend].
func (b *Backend) Put(ctx context.Context, key string, body []byte, was archive.Tag) (archive.Tag, error) {
	if body == nil {
		body = []byte{} // not NULL
	}
	tag := strconv.FormatInt(rand.Int64(), 10)
	write := statement{sql: insert, args: []string{key, tag}, body: body}
	if was != "" {
		write.sql, write.args = update, append(write.args, string(was))
	}
	written, err := b.run(ctx, write)
	if isDamagedPage(err) {
		written, err = b.putDamaged(ctx, write, key, was)
	}
	switch {
	case err != nil:
		return "", err
	case written.CommandTag.RowsAffected() > 0:
		return archive.Tag(tag), nil
	case written.retried:
		return "", errors.New("a write got no clear reply, and the object has changed since")
	}
	return "", archive.ErrConflict
}

// List implements [archive.Backend].
func (b *Backend) List(ctx context.Context, prefix, after string, limit int) (keys []string, err error) {
	found, err := b.run(ctx, statement{
		sql:  `SELECT key FROM weft_objects WHERE key >= $1 AND key <> $2 AND key < $3 ORDER BY key LIMIT $4`,
		args: []string{max(prefix, after), after, prefix + "~", strconv.Itoa(max(limit, 0))}, // a tilde sorts after every character of a key
	})
	if err != nil {
		return nil, err
	}
	for _, row := range found.Rows {
		keys = append(keys, string(row[0]))
	}
	return keys, nil
}

const remove = `DELETE FROM weft_objects WHERE key = $1`

// Delete implements [archive.Backend].
func (b *Backend) Delete(ctx context.Context, key string) error {
	_, err := b.run(ctx, statement{sql: remove, args: []string{key}})
	if isDamagedPage(err) {
		_, err = b.run(ctx, statement{sql: quarantine, args: []string{key}})
	}
	return err
}
