// Package wsconn connects browsers to rooms over WebSocket.
//
// [Server] is an http.Handler that upgrades on any path, for servers that use net/http:
//
//	manager := room.NewManager(room.Config{Storage: files})
//	server, err := wsconn.NewServer(wsconn.Config{Rooms: manager, Authorizer: auth})
//	http.ListenAndServe(":8080", server)
//
// Call the manager's CloseAll before the program exits, or the last edits are not saved.
//
// [Accept] does the same for a socket from any other library that can send a text message and
// close. It parses the query, authorizes the client, joins the room, and buffers messages that
// arrive in the meantime. Both take the token from a [Subprotocol] header or from the query.
//
// A refused client gets an HTTP status instead of an upgrade, because only that makes clients back
// off. The reason appears in the Weft-Reason header and as the label of
// weft_upgrades_refused_total. [Server.Drain] gradually sends clients elsewhere before
// [Server.Shutdown] closes the rest.
//
// Internally, a connection has two halves. A client is independent of the socket: it is authorized,
// joins its room and leaves it. A conn is the socket. One goroutine reads it, and any goroutine
// with something to write becomes the writer until the queue is empty, so an idle connection costs
// one goroutine and no buffers. Under light load, every message is written immediately. As load
// rises, messages are gathered for longer: the first one after a quiet spell goes out immediately,
// and any that follow within the gathering time share one write. A server that falls behind gathers for longer, then merges
// cursor moves, and at last refuses new sockets.
//
// Each optimization here was measured on and off with `make bench`. Gathering more than halves the
// CPU time per delivery in a busy room. Bypassing Go's scheduler for reads and writes saves two
// fifths of that time in any room. Moving a quiet connection's reader to a fresh stack saves a
// seventh of its memory.
package wsconn
