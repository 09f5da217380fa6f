// Package clientview has the workarounds for the published client, @woven-ecs/canvas-store. That client applies its
// edits at once and never takes them back, so the room has to guess what each client shows, and send it more than the
// protocol asks for. Each file covers one habit of the client:
//
//	echo.go       It buffers edits, and an incoming value replaces a buffered edit on the screen but not on the wire.
//	              So an edit that may have been overtaken is sent back.
//	reconnect.go  After a reconnect it ignores the fields that it changed offline, until its next patch.
//	              So corrections of those fields are sent again then. It also resends a refused delta for ever.
//	links.go      It resolves a link only on arrival. So links are sent again when their entity comes back.
//	dangling.go   It goes on resolving links to a deleted entity. So under roles it is sent an id that resolves to null.
//	redelete.go   It cancels a deletion against a whole component that it has yet to show.
//	              So some deletions are sent twice.
//	withhold.go   Its editor freezes if a selected shape is deleted. So such deletions wait for the selection's end.
//	answer.go     Its answer to a resync has all that it was sent, and it ignores those fields until the ack.
//	              So refused values are kept out of the answer, and ignored values are sent again.
//	loops.go      Its editor recomputes an arrow after every correction. So such a loop is left uncorrected.
//
// The package reads the document and returns patches to send. It changes no document and sends nothing itself.
// Its interface is in two files: room.go has [Room], which the engine tells about each event and each commit, and
// view.go has [View], which belongs to one session. A session without a View gets no workaround: every method of
// View accepts nil, and then adds nothing. The sessions of the browser module have no View.
package clientview
