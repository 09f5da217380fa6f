package main

import (
	"os"
	"testing"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/weftsync/weft/room"
	"github.com/weftsync/weft/store/storetest"
)

func openDatabase(t *testing.T) *pgxpool.Pool {
	url := os.Getenv("TEST_DATABASE_URL")
	if url == "" {
		t.Skip("set TEST_DATABASE_URL to a database that the test may write to")
	}
	db, err := pgxpool.New(t.Context(), url)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(db.Close)
	if _, err := db.Exec(t.Context(), schema); err != nil {
		t.Fatal(err)
	}
	return db
}

func insertTestBoard(t *testing.T, db *pgxpool.Pool) (id string) {
	err := db.QueryRow(t.Context(), `with owner as (insert into users (name, password) values (gen_random_uuid(), '') returning id)
		insert into boards (owner_id, title) select id, 'test' from owner returning id`).Scan(&id)
	if err != nil {
		t.Error(err)
	}
	return id
}

func TestDocuments(t *testing.T) {
	db := openDatabase(t)
	newBoard := func(t *testing.T) string { return insertTestBoard(t, db) }
	storetest.RunWithIDs(t, func(*testing.T) room.Storage { return documents{db} }, newBoard)
}
