// Package webhook sends room events to an application's endpoints. Every event is delivered at
// least once and signed according to [Standard Webhooks]. Each room's events arrive in order as
// long as the endpoint responds. docs/webhooks.md lists the cases in which a queue loses events.
//
// An event first goes into a [Queue], and is removed only once it has been delivered or parked.
// [File] is the queue for a single node, and the [room.NoticeLog] of its manager. A [Sender] holds
// the endpoints; [Sender.Deliver] drains one queue. A [Spool] carries a single node's backlog to a
// successor that has another folder.
//
// An event that an endpoint has not accepted after three attempts is parked: it is retried with
// increasing backoff and no longer blocks other events. After the last attempt it is marked as
// failed and kept for a week.
//
// [Standard Webhooks]: https://www.standardwebhooks.com
package webhook
