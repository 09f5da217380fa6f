package web

import (
	"io"
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/weftsync/weft/internal/storage/filestore"
)

// This file moves a file's bytes over HTTP, in the same way for pages and for backends.

// stallTimeout is how long a transfer may make no progress. It replaces the server's limits on a whole request, which a
// photo on a slow connection would exceed. Not every server supports deadlines, so the errors of setting them are
// ignored.
const stallTimeout = time.Minute

// FileBody returns the body of an upload.
func FileBody(w http.ResponseWriter, r *http.Request) io.Reader {
	return fileBody{r.Body, http.NewResponseController(w)}
}

type fileBody struct {
	from   io.Reader
	socket *http.ResponseController
}

func (b fileBody) Read(p []byte) (int, error) {
	_ = b.socket.SetReadDeadline(time.Now().Add(stallTimeout))
	_ = b.socket.SetWriteDeadline(time.Now().Add(3 * stallTimeout)) // the answer also waits for the storage
	n, err := b.from.Read(p)
	if err == io.EOF { // from here on, a deadline would cancel the request
		_ = b.socket.SetReadDeadline(time.Time{})
	}
	return n, err
}

// UploadStatus returns the status of an upload that has succeeded.
func UploadStatus(created bool) int {
	if created {
		return http.StatusCreated
	}
	return http.StatusOK
}

// SendFile answers with a file, under headers with which no browser runs a script in it. It returns an error only if the file
// cannot be read. The response is then shorter than its Content-Length, which the client sees as a broken connection.
func SendFile(w http.ResponseWriter, r *http.Request, info filestore.Info, content io.Reader) error {
	h := w.Header()
	h.Set("Content-Type", info.Type)
	h.Set("Content-Length", strconv.FormatInt(info.Size, 10))
	h.Set("ETag", `"`+info.SHA256+`"`)
	h.Set("Cache-Control", "no-store, no-transform") // a cache would outlast a ban, a logout and an erasure
	h.Set("X-Content-Type-Options", "nosniff")
	h.Set("Content-Security-Policy", "sandbox; default-src 'none'; style-src 'unsafe-inline'; img-src data:")
	if info.Type == filestore.SVG || !strings.HasPrefix(info.Type, "image/") {
		h.Set("Content-Disposition", "attachment")
	}
	w.WriteHeader(http.StatusOK)
	if r.Method == http.MethodHead {
		return nil
	}
	to := &fileResponse{w: w}
	if _, err := io.Copy(to, content); !to.gone {
		return err
	}
	return nil
}

type fileResponse struct {
	w    http.ResponseWriter
	gone bool
}

func (r *fileResponse) Write(p []byte) (int, error) {
	_ = http.NewResponseController(r.w).SetWriteDeadline(time.Now().Add(stallTimeout))
	n, err := r.w.Write(p)
	r.gone = err != nil
	return n, err
}

const (
	// autoDrainBytes is how much of an unread body net/http drains by itself.
	autoDrainBytes = 256 << 10
	// drainTimeout is how long a larger body is drained.
	drainTimeout = 10 * time.Second
)

// Refuse calls answer and drains the request body. Many clients read the response only after
// sending everything, and would otherwise see a broken connection.
func Refuse(w http.ResponseWriter, r *http.Request, answer func(http.ResponseWriter)) {
	expectsContinue := r.Header.Get("Expect") != "" // so the body has not started
	if expectsContinue || r.ContentLength >= 0 && r.ContentLength <= autoDrainBytes {
		answer(w)
		return
	}
	socket := http.NewResponseController(w)
	_ = socket.EnableFullDuplex() // HTTP/2 is always full duplex
	answer(w)
	if socket.Flush() == nil && socket.SetReadDeadline(time.Now().Add(drainTimeout)) == nil {
		_, _ = io.Copy(io.Discard, r.Body)
	}
}
