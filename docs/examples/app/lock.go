package main

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"log"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/weftsync/weft"
)

const (
	checkInterval = 250 * time.Millisecond
	checkTimeout  = 5 * time.Second
	// retakeTime is how long a waiting instance leaves a free lock to a holder that has only lost its connection.
	retakeTime = 3 * time.Second
)

// expiring begins a transaction that Postgres ends, with its locks, if this process hangs or its machine dies.
var expiring = pgx.TxOptions{BeginQuery: `begin; set local idle_in_transaction_session_timeout = '30s'`}

var errReplaced = errors.New("another instance has taken over the boards: to run several, set REDIS_URL")

// lockedDocuments is the storage of an instance without Redis. Two of those would overwrite each other's boards, so it holds an
// advisory lock. That lock ends with its connection, perhaps unnoticed. So its holder also writes its id into the table writer, and
// each save checks that id.
type lockedDocuments struct {
	documents
	pool *pgxpool.Pool
	id   string
	// holder has the lock in an open transaction, which also works behind PgBouncer. It is nil while the lock is not held.
	holder *pgx.Conn
}

// lockDocuments waits until no other instance runs. The caller must then run keep.
func lockDocuments(ctx context.Context, pool *pgxpool.Pool) (*lockedDocuments, error) {
	d := &lockedDocuments{documents: documents{pool}, pool: pool, id: rand.Text()}
	if err := d.tryLock(ctx); err != nil {
		return nil, err
	}
	if d.holder == nil {
		log.Println("waiting until the other instance stops: to run several, also in a rolling deploy, set REDIS_URL")
	}
	for wasFree := false; d.holder == nil; {
		select {
		case <-time.After(retakeTime):
		case <-ctx.Done():
			return nil, ctx.Err()
		}
		if err := d.tryLock(ctx); err != nil {
			log.Println(err)
		}
		isFree := d.holder != nil
		if !wasFree {
			d.unlock()
		}
		wasFree = isFree
	}
	if _, err := pool.Exec(ctx, `insert into writer (id) values ($1) on conflict (single) do update set id = $1`, d.id); err != nil {
		d.unlock()
		return nil, fmt.Errorf("write the table writer: %w", err)
	}
	return d, nil
}

// tryLock sets d.holder if the lock is free.
func (d *lockedDocuments) tryLock(ctx context.Context) (err error) {
	ctx, cancel := context.WithTimeout(ctx, checkTimeout)
	defer cancel()
	if d.holder, err = pgx.ConnectConfig(ctx, d.pool.Config().ConnConfig); err != nil {
		return fmt.Errorf("take the lock: %w", err)
	}
	var got bool
	tx, err := d.holder.BeginTx(ctx, expiring)
	if err == nil {
		err = tx.QueryRow(ctx, `select pg_try_advisory_xact_lock(2)`).Scan(&got) // schema.sql uses 1
	}
	if !got {
		d.unlock()
	}
	return err
}

func (d *lockedDocuments) unlock() {
	if d.holder != nil {
		_ = d.holder.Close(context.Background()) // the connection ends in any case
		d.holder = nil
	}
}

// keep holds the lock until ctx ends, and takes it again after Postgres has restarted. It returns errReplaced if another
// instance was faster.
func (d *lockedDocuments) keep(ctx context.Context) error {
	defer d.unlock()
	for {
		select {
		case <-time.After(checkInterval):
		case <-ctx.Done():
			return nil
		}
		if err := d.renew(ctx); errors.Is(err, errReplaced) { // after any other error, Weft's saves report what is wrong
			return err
		}
	}
}

func (d *lockedDocuments) renew(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, checkTimeout)
	defer cancel()
	if d.holder != nil && d.holder.Ping(ctx) == nil {
		return nil
	}
	d.unlock()
	if err := d.tryLock(ctx); err != nil {
		return err
	}
	err := d.checkWriter(ctx, d.pool)
	if err != nil {
		d.unlock() // so that the next call checks again
	}
	return err
}

// checkWriter fails if another instance has started since this one. In a transaction, none can start until that ends.
func (d *lockedDocuments) checkWriter(ctx context.Context, db querier) error {
	var id string
	if err := db.QueryRow(ctx, `select id from writer for share`).Scan(&id); err != nil {
		return err
	}
	if id != d.id {
		return errReplaced
	}
	return nil
}

func (d *lockedDocuments) Save(ctx context.Context, id string, doc *weft.Snapshot) error {
	return pgx.BeginTxFunc(ctx, d.pool, expiring, func(tx pgx.Tx) error {
		if err := d.checkWriter(ctx, tx); err != nil {
			return err
		}
		return documents{tx}.Save(ctx, id, doc)
	})
}
