// Package room holds documents that several clients edit at once.
//
// [Manager] holds the live rooms of one process. It loads a room from a [Storage] when the first
// client connects, saves it some time after a change, and evicts it once it has had no clients for
// a while. [Manager.Connect] adds a client, represented by a [Socket], and returns the [Session]
// that receives its messages.
//
// [Host] is how a backend reads and changes rooms without a session. A Manager and a cluster node
// both implement it. A document is passed around as a [Snapshot].
//
// Package protocol defines the wire format.
package room
