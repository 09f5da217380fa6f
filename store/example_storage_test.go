package store_test

import (
	"testing"

	"github.com/weftsync/weft/room"
	"github.com/weftsync/weft/store/storetest"
)

// The example's storage passes the conformance suite.
func TestCustomStorageExample(t *testing.T) {
	storetest.Run(t, func(*testing.T) room.Storage { return new(texts) })
}
