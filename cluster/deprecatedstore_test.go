package cluster

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/redis/go-redis/v9"

	"github.com/weftsync/weft/cluster/internal/clustertest"
	"github.com/weftsync/weft/internal/engine"
	"github.com/weftsync/weft/room"
	"github.com/weftsync/weft/store"
)

// This tests package store, which cannot import the helper that starts Redis.
func TestDeprecatedRedisStore(t *testing.T) {
	t.Parallel()
	ctx, client := t.Context(), redis.NewClient(&redis.Options{Addr: clustertest.StartRealRedis(t)})
	defer client.Close()
	s, fence := store.NewRedis(store.RedisConfig{Client: client}), store.Fence{Partition: 7, Epoch: 2, Owner: "a"}
	if c, last, err := s.Load(ctx, 7, "r"); c != nil || last != nil || err != nil {
		t.Fatalf("a missing room: %v, %v, %v", c, last, err)
	}

	var components []string
	for i := range 3000 { // 3 MB, which takes several calls
		components = append(components, fmt.Sprintf(`"e%d/A":{"_exists":true,"text":%q}`, i, strings.Repeat("x", 1000)))
	}
	large, err := room.ParseSnapshot([]byte(`{"timestamp":5,"state":{` + strings.Join(components, ",") + `},"timestamps":{}}`))
	if err != nil {
		t.Fatal(err)
	}
	want := &store.Checkpoint{Applied: "9-1", Snapshot: large, Homes: map[string]string{"s2": "node"}, Sessions: []engine.SessionState{
		{ID: "s2", Client: "ann", Grant: room.Grant{Permission: room.ReadWrite, Metadata: json.RawMessage(`1`)}, Presence: json.RawMessage(`{}`)},
		{ID: "s1", Client: "bob", Grant: room.Grant{Permission: room.ReadOnly}},
	}}
	if _, err := s.Save(ctx, fence, "r", want, nil); err != nil {
		t.Fatal(err)
	}
	if _, err := s.Save(ctx, store.Fence{Partition: 7, Epoch: 1, Owner: "b"}, "r", &store.Checkpoint{}, nil); !errors.Is(err, store.ErrFenced) {
		t.Errorf("an earlier owner: %v", err)
	}
	got, _, err := s.Load(ctx, 7, "r")
	if err != nil {
		t.Fatal(err)
	}
	before, _ := large.MarshalJSON()
	after, _ := got.Snapshot.MarshalJSON()
	if got.Snapshot = large; !bytes.Equal(before, after) || !reflect.DeepEqual(got, want) {
		t.Errorf("loaded %d of %d bytes at %s, with %+v and %v", len(after), len(before), got.Applied, got.Sessions, got.Homes)
	}
	if live, err := s.Live(ctx, 7); !slices.Equal(live, []string{"r"}) {
		t.Errorf("live rooms: %q, %v", live, err)
	}

	// A save that does not know the last one replaces all of it.
	if _, err := s.Save(ctx, fence, "r", &store.Checkpoint{Applied: "10-0"}, nil); err != nil {
		t.Fatal(err)
	}
	if got, _, err = s.Load(ctx, 7, "r"); err != nil || got.Applied != "10-0" || got.Snapshot.Len() != 0 || len(got.Sessions) != 0 {
		t.Errorf("the empty room: %+v, %v", got, err)
	}
	if n := client.Exists(ctx, store.PartitionKey("weft:", 7, "d:r"), store.PartitionKey("weft:", 7, "live")).Val(); n != 0 {
		t.Errorf("%d keys are left over", n)
	}
}
