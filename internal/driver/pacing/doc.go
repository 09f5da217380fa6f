// Package pacing merges cursor moves that would otherwise wait: on their way to a room ([Pacer]), and on their way to a
// slow socket ([Waiting]). It also tells the browser module how often to send.
//
// A move is a short message that only sets fields of presence that exists already. Several moves have the same effect
// as one with the latest value of each field. Everything else, such as an edit, a selection or a removal, is never
// merged, and follows its sender's earlier moves. Rooms know nothing of this: a merged move is an ordinary message.
//
// # Where a message waits
//
// These are all the waits that save work, in the order of a message's path. The node's [overload.Level] and the room's
// moving cursors set them. Each is a minimum time between two sends, so the first message after a pause does not wait.
//
//	where              what                quiet node   at most   why
//	the module, told   a move              30 ms        350 ms    a message that is not sent costs nothing
//	by Pacer.SendPace  a gesture's step    30 ms        200 ms
//	the module, alone  a move              1 s          1 s       nobody watches
//	in its room        a gesture's step    250 ms       250 ms
//	Pacer              a move              none         400 ms    the same pace for a client that ignores it; also
//	                                                              while a room's owner or its Redis does not answer
//	edge.appender,     presence            8 ms         76 ms     one round trip to Redis, and one write to each link,
//	in a cluster       an edit             none         76 ms     serve many messages
//	owner.readers,     an entry that was   100 ms       400 ms    rare; a node that is behind would otherwise read
//	in a cluster       not forwarded                              entries that are still on their way
//	wal.writeLoop      an edit             none         5 ms      one write to a folder serves many edits
//	wsconn.gatherer    presence            --gather     150 ms    one write to a socket serves many messages; --gather
//	                   an edit             --gather     150 ms    applies only at high rates, and doubles for presence
//	driver.Counts      a client count      none         50 µs a   only the latest count is shown; it waits only in a
//	                                                    client    room of 64 clients or more
//	Waiting            a move              while the socket's     an edit must not queue behind old positions
//	                                       write is blocked
package pacing
