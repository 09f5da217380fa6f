package wsconn

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/weftsync/weft/internal/driver"
	"github.com/weftsync/weft/internal/flow"
	"github.com/weftsync/weft/room/protocol"
)

// EndConfig sets the time limits for shutting down a server.
type EndConfig struct {
	// DrainTimeout bounds handing rooms over to other nodes, draining the sockets and finishing requests. Default 45s.
	DrainTimeout time.Duration
	// DrainRate is how many sockets are closed per second, unless a cluster node does the draining;
	// see [Server.Drain]. If DrainTimeout is 0 too, the default is 1000.
	DrainRate int
	// SaveTimeout bounds saving the rooms after the drain. Default 30s.
	SaveTimeout time.Duration
	// SaveDeadline, if set, ends the saving even if some of SaveTimeout is left.
	SaveDeadline time.Time
}

func (c EndConfig) withDefaults() EndConfig {
	if c.DrainTimeout == 0 { // a drain without a rate would take all of that time
		c.DrainTimeout, c.DrainRate = 45*time.Second, cmp.Or(c.DrainRate, driver.DefaultDrainRate)
	}
	c.SaveTimeout = cmp.Or(c.SaveTimeout, 30*time.Second)
	return c
}

// End shuts the server down without losing data. In order, it refuses new clients, hands rooms over
// to other nodes if it is in a cluster, drains the sockets, lets uploads and the API's requests in progress finish,
// closes any remaining sockets at once, and saves the local rooms. A single node lets the requests finish before it drains
// the sockets. Close your own listener after [Server.Refuse], and the rooms' storage after End, unless the error is
// [room.ErrStillSaving].
//
// Once no other node can serve the rooms, End waits three seconds in all for clients. Then it interrupts the handlers that
// are reading a body or writing a response, and cuts off the sockets that have not answered their close. An operation that
// has been received whole still gets the rest of DrainTimeout, and the other rooms are saved meanwhile.
//
// What happens to the rooms depends on Config.Rooms: End calls Leave on a [cluster.Node] and
// CloseAll on a [room.Manager], and returns their errors, also if a wrapper embeds them as a room.Host.
// Other rooms with neither method are left alone.
//
// [cluster.Node]: https://pkg.go.dev/github.com/weftsync/weft/cluster#Node
// [room.Manager]: https://pkg.go.dev/github.com/weftsync/weft/room#Manager
// [room.ErrStillSaving]: https://pkg.go.dev/github.com/weftsync/weft/room#pkg-variables
func (s *Server) End(c EndConfig) error {
	c = c.withDefaults()
	requests := &s.config.env.Requests
	requests.Stop()
	defer requests.Interrupt() // for the feeds and downloads that nothing has waited for
	s.Refuse()
	err := s.handOver(c, requests)
	stopWatching := context.AfterFunc(requests.Interrupted(), s.cutOffClosing)
	defer stopWatching()
	if !c.SaveDeadline.IsZero() {
		c.SaveTimeout = min(c.SaveTimeout, time.Until(c.SaveDeadline))
	}
	ctx, cancel := context.WithTimeout(context.Background(), c.SaveTimeout)
	defer cancel()
	saved := make(chan error, 1)
	go func() {
		rooms := singleOf(s.config.Rooms)
		if rooms == nil {
			saved <- nil
			return
		}
		saved <- rooms.CloseAll(ctx, protocol.CloseRestart)
	}()
	// Run concurrently with CloseAll. Sockets waiting for a room must be closed even if its load
	// hangs and blocks CloseAll. Also, a save that fails for lack of file descriptors can succeed
	// once the sockets are closed.
	if err := s.Shutdown(ctx, protocol.CloseRestart); err != nil {
		s.config.Logger.Warn("some sockets did not close in time and were cut off", "error", err)
	}
	if err == nil {
		return <-saved // it joins one error for each room
	}
	return errors.Join(err, <-saved)
}

// closeGrace is how long rooms stay open for messages that clients sent before they saw the close
// frame.
const closeGrace = time.Second

// awaitCloseAcks waits until all clients have acknowledged the close, or closeGrace has passed.
func (s *Server) awaitCloseAcks(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, closeGrace)
	defer cancel()
	for s.remaining() > 0 {
		if !flow.Sleep(ctx, 2*time.Millisecond, nil) {
			return
		}
	}
}

// cutOffClosing ends the sockets that wait for the answer to their close.
func (s *Server) cutOffClosing() {
	for _, c := range s.open() {
		if c.isClosing() {
			_ = c.net.Close()
		}
	}
}

// drainSingle closes the sockets of a single node. Their pages have no other node to go to, so the sockets stay open
// while the requests in progress finish, until only the time for their own answers is left.
func (s *Server) drainSingle(ctx context.Context, rate int, requests *driver.Requests) {
	requests.SetAlone(true)
	beforeDrain, cancel := flow.ThreeQuartersOf(ctx)
	defer cancel()
	beforeDrain, cancel = context.WithTimeout(beforeDrain, driver.ClientGrace-closeGrace)
	defer cancel()
	requests.Await(beforeDrain)
	if err := s.Drain(ctx, rate, protocol.CloseRestart); err != nil {
		s.config.Logger.Warn("no time left to close sockets gradually; closing the rest at once", "error", err)
	}
	s.awaitCloseAcks(ctx)
	saveSoon := func() {}
	if host := driverOf(s.config.Rooms); host.SaveSoon != nil {
		saveSoon = host.SaveSoon
	}
	if unfinished := requests.Finish(ctx, saveSoon); unfinished > 0 {
		s.config.Logger.Warn("no time left for the HTTP requests in progress; they are cut off", "count", unfinished)
	}
}

// handOver hands the rooms over to other nodes, if in a cluster, and closes the sockets.
func (s *Server) handOver(c EndConfig, requests *driver.Requests) error {
	ctx, cancel := context.WithTimeout(context.Background(), c.DrainTimeout)
	defer cancel()
	node := clusterOf(s.config.Rooms)
	if node == nil {
		s.drainSingle(ctx, c.DrainRate, requests)
		return nil
	}
	if err := node.Leave(ctx, protocol.CloseRestart); err != nil {
		return fmt.Errorf("leaving the cluster, which the other nodes will notice by themselves: %w", err)
	}
	return nil
}
