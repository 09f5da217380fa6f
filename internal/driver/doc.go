// Package driver holds what the two drivers of package engine share: room.Manager on one node, and
// cluster.Node. A job that both do belongs here, so that they cannot come to differ. Package hosttest
// checks the result from outside.
//
//   - [Env] is what a node's parts share, and [Host] turns a backend's calls into requests.
//   - [Subscriber] is a session with its socket. [Inbound] parses and vets what it sends.
//   - [Diffs] builds large diffs, while later messages wait in a [Backlog].
//   - [Counts] coalesces client counts, [Cursors] counts moving cursors, and [CloseAtPace] drains sockets.
//   - [Weight] reports memory to the budget.
//   - [Callbacks] calls the application.
package driver
