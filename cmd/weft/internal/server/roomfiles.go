package server

import (
	"net/http"

	"github.com/weftsync/weft/room"
	"github.com/weftsync/weft/room/files"
	"github.com/weftsync/weft/wsconn"
)

// openFiles gives the client port the rooms' files, if they are on.
func (s *server) openFiles(host room.Host) error {
	o := s.settings.Files
	if !o.On {
		return nil
	}
	service, err := files.New(files.Config{
		Host: host, MaxFileBytes: o.MaxFileBytes, MaxRoomBytes: o.MaxRoomBytes, MaxUploadsPerMinute: o.MaxUploadsPerMinute,
		UploadBytesPerSecond: o.UploadBytesPerSecond, Budget: s.settings.Rooms.Budget, Registerer: s.metrics,
	})
	s.port.files.Store(service)
	return err
}

// withFiles answers pages' requests for files, and passes all others to next.
func (s *server) withFiles(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !wsconn.IsFileRequest(r) {
			next.ServeHTTP(w, r)
			return
		}
		defer reportPanic(s.log)
		service := s.port.files.Load()
		if service == nil && s.settings.Files.On { // the node stands by until the page's socket calls for the rooms
			unavailable(w, r, "another node has the rooms")
			return
		}
		s.port.sockets.ServeFile(w, r, service)
	})
}
