// Package driver holds what the two drivers of package engine share: room.Manager on one node, and
// cluster.Node. A job that both do belongs here, so that they cannot come to differ. Package hosttest
// checks the result from outside.
//
// [Inbound] parses and vets what sessions send. [Backlog] and [Counts] hold back what they are sent.
// [Callbacks] calls the application, and [CloseAtPace] drains sockets.
package driver
