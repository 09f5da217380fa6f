package wsconn

import (
	"context"

	"github.com/weftsync/weft/internal/driver"
	"github.com/weftsync/weft/room"
	"github.com/weftsync/weft/room/protocol"
)

// Rooms is where sessions live: usually a [room.Host]. If it is one, or a struct that embeds one,
// pages are held to the oldestBuild of its rules.
type Rooms interface {
	// Connect adds a session to a room, loading the room if necessary. If the error has a method
	// CloseSocket() protocol.Close, its result is sent to the client.
	Connect(ctx context.Context, roomID string, o room.ConnectOptions) (room.Session, error)
}

// driverOf returns the environment, rules and nodes of rooms that are a [room.Host]. Other rooms have none.
func driverOf(rooms Rooms) driver.Host {
	if host, ok := rooms.(interface{ Driver() driver.Host }); ok {
		return host.Driver()
	}
	return driver.Host{}
}

// clusterNode shares its rooms with other nodes.
type clusterNode interface {
	Leave(ctx context.Context, c protocol.Close) error
}

// clusterOf returns the cluster's node that has the rooms, or nil.
func clusterOf(rooms Rooms) clusterNode {
	if node, ok := rooms.(clusterNode); ok {
		return node
	}
	return driverOf(rooms).Cluster
}

// singleNode saves its rooms when it closes them.
type singleNode interface {
	CloseAll(ctx context.Context, c protocol.Close) error
}

// singleOf returns the single node that has the rooms, or nil.
func singleOf(rooms Rooms) singleNode {
	if node, ok := rooms.(singleNode); ok {
		return node
	}
	return driverOf(rooms).Single
}
