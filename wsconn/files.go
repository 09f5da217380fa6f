package wsconn

import (
	"context"
	"encoding/json"
	"net/http"
	"net/url"
	"strconv"
	"strings"

	"github.com/weftsync/weft/internal/driver"
	"github.com/weftsync/weft/internal/text/setting"
	"github.com/weftsync/weft/internal/transport/web"
	"github.com/weftsync/weft/room"
	"github.com/weftsync/weft/room/files"
)

// IsFileRequest reports whether a request is a page's for a file: it asks for no WebSocket, and its query has the
// parameter file. The path does not matter, so every proxy that passes on a socket's URL also passes on its files.
func IsFileRequest(r *http.Request) bool {
	return !IsUpgrade(r) && values(r.URL.RawQuery, "file")[0] != ""
}

const fileMethods = "GET, HEAD, PUT"

// ServeFile answers a request for which [IsFileRequest] is true. The page is admitted as for a socket, by its origin and by
// the authorizer, but sends its token in the Authorization header. If from is nil, the page learns that files are off.
func (s *Server) ServeFile(w http.ResponseWriter, r *http.Request, from *files.Service) {
	has := values(r.URL.RawQuery, "roomId", "clientId", "file", "size")
	t := admission{target: target{room: has[0], client: has[1], from: origin(r), address: s.addressOf(r)}, token: bearerToken(r)}
	tracked := web.Begin(&s.config.env.Requests, w, r, r.Method == http.MethodPut)
	defer tracked.End()
	x := fileRequest{server: s, tracked: tracked, w: tracked.W, r: tracked.R, admission: t, file: has[2], size: has[3]}
	x.port, _ = w.(transferPort)
	if s.config.env.Requests.Stopping() {
		w.Header().Set("Connection", "close")
	}
	switch {
	case !x.allowOrigin():
		x.rejectPage(&refusal{reason: refused, text: originRefused})
	case r.Method == http.MethodOptions:
		w.Header().Set("Access-Control-Allow-Methods", fileMethods)
		w.Header().Set("Access-Control-Allow-Headers", "Authorization, *") // tracing libraries add headers of their own
		w.Header().Set("Access-Control-Max-Age", "7200")
		w.WriteHeader(http.StatusNoContent)
	case from == nil:
		remedy := s.config.env.Spelling.Of(setting.StartItWithFiles)
		x.refuse(web.Refusal{Reason: "files_off", Status: http.StatusNotFound, Text: "this server keeps no files: " + remedy})
	case r.Method != http.MethodGet && r.Method != http.MethodHead && r.Method != http.MethodPut:
		w.Header().Set("Allow", fileMethods)
		x.rejectPage(&refusal{reason: badRequest, status: http.StatusMethodNotAllowed, text: "use one of the methods " + fileMethods})
	default:
		x.serve(from)
	}
}

// bearerToken returns the token in the Authorization header. It may be percent-encoded, since a header cannot hold every text.
func bearerToken(r *http.Request) string {
	scheme, token, _ := strings.Cut(r.Header.Get("Authorization"), " ")
	if !strings.EqualFold(scheme, "Bearer") {
		return ""
	}
	if decoded, err := url.PathUnescape(token); err == nil {
		return decoded
	}
	return token
}

// fileRequest is a page's request for a file, and its response.
type fileRequest struct {
	admission
	server  *Server
	tracked *web.Request
	port    transferPort // may be nil
	w       http.ResponseWriter
	r       *http.Request
	file    string
	size    string // set if the page asks whether it could upload that much
}

// transferPort is the port of `weft serve`, which limits an admitted page's transfers separately from unauthenticated
// requests.
type transferPort interface{ AdmitTransfer() bool }

// allowOrigin reports whether the page's origin is allowed, and if so lets the page read the response.
func (x fileRequest) allowOrigin() bool {
	h := x.w.Header()
	h.Add("Vary", "Origin")
	h.Set("Cache-Control", "no-store")
	origin := x.r.Header.Get("Origin")
	if origin == "" {
		return true
	}
	if !x.server.allows(x.r) {
		return false
	}
	h.Set("Access-Control-Allow-Origin", origin)
	h.Set("Access-Control-Expose-Headers", "Weft-Reason, Retry-After")
	return true
}

func (x fileRequest) authorize() (room.Grant, *refusal) {
	switch {
	case x.room == "" || x.client == "":
		return room.Grant{}, &refusal{reason: badRequest, text: "the query needs roomId and clientId, as for the socket"}
	case x.token == "":
		return room.Grant{}, &refusal{reason: badToken, text: "send the room's token in the header Authorization: Bearer TOKEN"}
	}
	if err := x.fits(); err != nil {
		return room.Grant{}, refusalFor(err)
	}
	ctx, cancel := context.WithTimeout(x.r.Context(), x.server.config.HandshakeTimeout)
	defer cancel()
	shown := x.server.admitter.withoutForeignCookies(x.server, x.r).WithContext(ctx)
	shown.Body = http.NoBody // an authorizer's request has none
	c := client{admitter: x.server.admitter, id: driver.NewSessionID()}
	var err error
	if x.request, err = c.keepRequest(ctx, shown); err != nil {
		return room.Grant{}, refusalFor(err)
	}
	grant, err := c.authorize(ctx, x.admission, shown)
	return grant, refusalFor(err)
}

func (x fileRequest) serve(from *files.Service) {
	// A node that stops still serves the connections that it has, since a proxy cannot repeat an upload elsewhere.
	onlyRefusing := x.server.draining.Load() && !x.server.config.env.Requests.Stopping()
	if !x.tracked.Admitted || onlyRefusing {
		x.rejectPage(refusedDraining())
		return
	}
	if clusterOf(x.server.config.Rooms) == nil && x.r.Method != http.MethodPut {
		x.tracked.Detach() // no new page gets in until a single node is back, so it does not wait for a download
	}
	grant, no := x.authorize()
	if no != nil {
		x.rejectPage(no)
		return
	}
	if x.port != nil && !x.port.AdmitTransfer() {
		x.rejectPage(&refusal{reason: overloaded, text: "the server is transferring too many files at once"})
		return
	}
	access := driver.FilesOf(from, driver.Page{Room: x.room, ID: x.client, Grant: grant, Address: x.address.String()})
	switch {
	case x.r.Method == http.MethodPut:
		x.upload(access)
	case x.size != "":
		x.probe(access)
	default:
		x.download(access)
	}
}

func (x fileRequest) upload(access driver.PageFiles) {
	info, created, err := access.Put(x.r.Context(), x.file, web.FileBody(x.w, x.r), x.r.ContentLength)
	if err != nil {
		x.refuse(x.report(err))
		return
	}
	x.w.Header().Set("Content-Type", "application/json")
	x.w.WriteHeader(web.UploadStatus(created))
	_ = json.NewEncoder(x.w).Encode(info) // the page may be gone
}

func (x fileRequest) probe(access driver.PageFiles) {
	size, err := strconv.ParseInt(x.size, 10, 64)
	if err != nil || size < 0 {
		x.rejectPage(&refusal{reason: badRequest, text: "size must be a number of bytes"})
		return
	}
	if err := access.CanPut(x.r.Context(), x.file, size); err != nil {
		x.refuse(x.report(err))
		return
	}
	x.w.WriteHeader(http.StatusNoContent)
}

func (x fileRequest) download(access driver.PageFiles) {
	content, info, err := access.Open(x.r.Context(), x.file)
	if err != nil {
		x.refuse(x.report(err))
		return
	}
	defer content.Close()
	if err := web.SendFile(x.w, x.r, info, content); err != nil {
		x.report(err)
	}
}

// report logs an error that is the server's fault, and returns what the page may know of it.
func (x fileRequest) report(err error) web.Refusal {
	if x.tracked.Interrupted() {
		return web.RefusalFor(room.ErrClosed)
	}
	no := web.RefusalFor(err)
	if no.Status >= http.StatusInternalServerError {
		x.server.fileFailures.Do(func() {
			x.server.config.Logger.Warn("a page's request for a file has failed", "room", truncate(x.room, maxLogged), "id", truncate(x.file, maxLogged), "error", err)
		})
	}
	return no
}

// rejectPage refuses the page for a reason that sockets share.
func (x fileRequest) rejectPage(no *refusal) {
	x.server.admitter.refusals.logOnly(recordOf(no, x.admission))
	x.refuse(no.shown())
}

func (x fileRequest) refuse(no web.Refusal) {
	web.Refuse(x.w, x.r, func(w http.ResponseWriter) { writeRefusal(w, no) })
}
