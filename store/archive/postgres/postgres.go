// Package postgres keeps an archive in the table weft_objects of a PostgreSQL database.
//
// It needs SELECT, INSERT, UPDATE and DELETE on that table. The URL's search_path chooses its schema.
package postgres

import (
	"context"
	"errors"
	"math/rand/v2"
	"strconv"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/weftsync/weft/store/archive"
)

// Backend is an [archive.Backend]. Each write draws a random tag, so that none recurs after a delete.
type Backend struct{ pool *pgxpool.Pool }

// Close waits for the calls in progress and closes the connections.
func (b *Backend) Close() { b.pool.Close() }

// Get implements [archive.Backend].
func (b *Backend) Get(ctx context.Context, key string, most int64) (body []byte, tag archive.Tag, err error) {
	var number int64
	// The server knows the length of a value without reading it.
	err = b.pool.QueryRow(ctx, `SELECT tag, CASE WHEN octet_length(body) <= $2::bigint THEN body END FROM weft_objects WHERE key = $1`,
		key, most).Scan(&number, &body)
	switch {
	case errors.Is(err, pgx.ErrNoRows):
		return nil, "", archive.ErrNotFound
	case err != nil:
		return nil, "", b.explain(err)
	case body == nil:
		return nil, "", archive.ErrTooLarge
	}
	return body, tagOf(number), nil
}

func tagOf(number int64) archive.Tag { return archive.Tag(strconv.FormatInt(number, 10)) }

// Put implements [archive.Backend].
func (b *Backend) Put(ctx context.Context, key string, body []byte, was archive.Tag) (archive.Tag, error) {
	if body == nil {
		body = []byte{} // not NULL
	}
	number := rand.Int64()
	query, args := `INSERT INTO weft_objects (key, tag, body) VALUES ($1, $2, $3) ON CONFLICT (key) DO NOTHING`, []any{key, number, body}
	if was != "" {
		query, args = `UPDATE weft_objects SET tag = $2, body = $3 WHERE key = $1 AND tag::text = $4`, append(args, string(was))
	}
	result, err := b.pool.Exec(ctx, query, args...)
	switch {
	case err != nil:
		return "", b.explain(err)
	case result.RowsAffected() == 0:
		return "", archive.ErrConflict
	}
	return tagOf(number), nil
}

// List implements [archive.Backend].
func (b *Backend) List(ctx context.Context, prefix, after string, limit int) ([]string, error) {
	// A tilde sorts after every character of a key.
	rows, _ := b.pool.Query(ctx, `SELECT key FROM weft_objects WHERE key >= $1 AND key <> $2 AND key < $3 ORDER BY key LIMIT $4`,
		max(prefix, after), after, prefix+"~", max(limit, 0))
	keys, err := pgx.CollectRows(rows, pgx.RowTo[string]) // also returns the error of Query
	return keys, b.explain(err)
}

// Delete implements [archive.Backend].
func (b *Backend) Delete(ctx context.Context, key string) error {
	_, err := b.pool.Exec(ctx, `DELETE FROM weft_objects WHERE key = $1`, key)
	return b.explain(err)
}
