package web

import (
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/weftsync/weft/internal/storage/filestore"
)

// connWriter is a ResponseWriter that writes to a connection and sets its deadlines.
type connWriter struct {
	net.Conn
	header http.Header
}

func (l connWriter) Header() http.Header { return l.header }
func (connWriter) WriteHeader(int)       {}

func TestSlowConnectionTimesOutOnlyWhenItStalls(t *testing.T) {
	const steps, step = 20, 32 << 10
	for _, uploads := range []bool{true, false} {
		synctest.Test(t, func(t *testing.T) {
			server, phone := net.Pipe()
			server.SetDeadline(time.Now().Add(30 * time.Second)) // as for any request
			w, r := connWriter{server, http.Header{}}, httptest.NewRequest(http.MethodPut, "/", server)
			ended := make(chan struct{})
			go func() {
				defer close(ended)
				defer server.Close()
				if uploads {
					io.Copy(io.Discard, FileBody(w, r))
				} else {
					SendFile(w, r, filestore.Info{}, io.LimitReader(strings.NewReader(strings.Repeat("x", 2*steps*step)), 2*steps*step))
				}
			}()
			move := phone.Read
			if uploads {
				move = phone.Write
			}
			for range steps {
				time.Sleep(stallTimeout - time.Second)
				if _, err := move(make([]byte, step)); err != nil {
					t.Fatal(err)
				}
			}
			<-ended
		})
	}
}
