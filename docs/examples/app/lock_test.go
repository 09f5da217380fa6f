package main

import (
	"errors"
	"testing"

	"github.com/weftsync/weft"
)

func TestReplacedInstanceSavesNothing(t *testing.T) {
	db := openDatabase(t)
	board := insertTestBoard(t, db)
	old, err := lockDocuments(t.Context(), db)
	if err != nil {
		t.Fatal(err)
	}
	old.unlock() // as if its connection had ended
	if err := old.Save(t.Context(), board, new(weft.Snapshot)); err != nil {
		t.Errorf("while no other instance runs: %v", err)
	}
	next, err := lockDocuments(t.Context(), db)
	if err != nil {
		t.Fatal(err)
	}
	next.unlock()
	if err := old.Save(t.Context(), board, new(weft.Snapshot)); !errors.Is(err, errReplaced) {
		t.Errorf("after another instance has run, a save returns %v", err)
	}
	if err := old.keep(t.Context()); !errors.Is(err, errReplaced) {
		t.Errorf("keep returns %v", err)
	}
}
