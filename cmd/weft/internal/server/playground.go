package server

import (
	"net/http"

	"github.com/weftsync/weft/cmd/weft/playground"
	"github.com/weftsync/weft/internal/assembly"
	"github.com/weftsync/weft/room"
	"github.com/weftsync/weft/room/roomhttp"
)

// playground returns what the client port serves with --dev: the page, and below /replay the two
// routes of the API that its slider reads.
func (s *server) playground(host room.Host) (http.Handler, error) {
	o := s.settings
	reads, err := roomhttp.New(roomhttp.Config{
		Host: host, Access: replayer{assembly.HostsOf(o.Listen, o.AdminHosts)}, Limits: o.Rooms.Limits, Logger: s.log,
	})
	if err != nil {
		return nil, err
	}
	mux := http.NewServeMux()
	mux.Handle("/", playground.Handler())
	mux.Handle("GET /replay/v1/rooms/{room}/history", http.StripPrefix("/replay", reads))
	mux.Handle("GET /replay/v1/rooms/{room}/document", http.StripPrefix("/replay", reads))
	return mux, nil
}

// replayer lets the playground read rooms. It may be on another machine or behind a load balancer,
// since --dev lets whoever reaches the port read every room. Pages of other sites are rejected.
type replayer struct{ known assembly.KnownHosts }

func (p replayer) Authenticate(r *http.Request) (roomhttp.Caller, error) {
	if err := onThisMachine(p.known).CheckSite(r); err != nil {
		return nil, err
	}
	return p, nil
}

func (replayer) ID() string               { return "playground" }
func (replayer) May(scope, _ string) bool { return scope == roomhttp.RoomsRead }
