package main

import (
	"context"
	"errors"
	"regexp"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/weftsync/weft"
)

// isBoardID accepts only the spelling that Postgres prints. Postgres reads others too, and to Weft each would be another room.
var isBoardID = regexp.MustCompile(`^[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$`).MatchString

// documents is Weft's storage: the column doc of the table boards. It never adds a row.
type documents struct{ db querier }

// querier is a pool or a transaction.
type querier interface {
	QueryRow(ctx context.Context, sql string, args ...any) pgx.Row
	Exec(ctx context.Context, sql string, args ...any) (pgconn.CommandTag, error)
}

func (d documents) Load(ctx context.Context, id string) (doc *weft.Snapshot, err error) {
	if !isBoardID(id) {
		return nil, nil
	}
	err = d.db.QueryRow(ctx, `select doc from boards where id = $1`, id).Scan(&doc)
	if errors.Is(err, pgx.ErrNoRows) {
		return nil, nil
	}
	return doc, err
}

func (d documents) Save(ctx context.Context, id string, doc *weft.Snapshot) error {
	if !isBoardID(id) {
		return weft.ErrGone
	}
	updated, err := d.db.Exec(ctx, `update boards set doc = $2 where id = $1`, id, doc)
	if err == nil && updated.RowsAffected() == 0 {
		return weft.ErrGone
	}
	return err
}
