package room_test

import (
	"context"
	"encoding/json"
	"fmt"

	"github.com/weftsync/weft/room"
	"github.com/weftsync/weft/room/protocol"
)

// stamp writes a shape into a board. It is written against a Host, so it runs on one node and on many.
func stamp(ctx context.Context, rooms room.Host, board string) error {
	_, err := rooms.Create(ctx, board, nil)
	if err != nil {
		return err
	}
	// The key makes it safe to retry after an error that leaves the outcome unknown.
	timestamp, err := rooms.Write(ctx, board, room.Write{
		Patches: json.RawMessage(`[{"stamp/Position":{"_exists":true,"x":10,"y":20}}]`), Client: "stamp-bot", Key: "stamp " + board,
	})
	if err != nil {
		return err
	}
	info, err := rooms.Info(ctx, board)
	fmt.Printf("%s: %d component, timestamp %d\n", info.ID, info.Keys, timestamp)
	return err
}

func ExampleHost() {
	ctx := context.Background()
	rooms := room.NewManager(room.Config{})
	// In a cluster it is this line instead, and nothing else changes:
	// rooms, err := cluster.Join(ctx, cluster.Config{Redis: redis, Join: nodes})

	if err := stamp(ctx, rooms, "board-7"); err != nil {
		fmt.Println(err)
	}
	_ = rooms.CloseAll(ctx, protocol.CloseRestart)
	// Output:
	// board-7: 1 component, timestamp 1
}
