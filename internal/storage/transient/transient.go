// Package transient reports whether an error of an application's authorizer or storage is likely to be temporary.
package transient

import (
	"context"
	"database/sql/driver"
	"errors"
	"io"
	"net"
	"net/url"
	"slices"
	"strings"
	"syscall"
	"time"
)

// connectionErrors are what clients of databases and of HTTP return when a connection has ended, or has timed out. pgx
// returns a bare io.ErrUnexpectedEOF.
var connectionErrors = []error{
	context.DeadlineExceeded, io.ErrUnexpectedEOF, net.ErrClosed, driver.ErrBadConn,
	syscall.ECONNREFUSED, syscall.ECONNRESET, syscall.EPIPE, syscall.ETIMEDOUT,
}

// unavailableStates begin the SQLSTATE codes of a database that cannot answer now: a connection's failure, a server that
// has become a replica, a lack of resources, a statement's time-out or a restart, and a lock's time-out.
var unavailableStates = []string{"08", "25006", "53", "57", "55P03"}

// Is reports whether err is a network error or a time-out. It does not go by [net.Error], which a missing file and a
// malformed URL also satisfy.
func Is(err error) bool {
	var (
		network  *net.OpError
		lookup   *net.DNSError
		request  *url.Error
		timeout  interface{ Timeout() bool }
		unsent   interface{ SafeToRetry() bool } // pgx, for a query that has not reached the server
		database interface{ SQLState() string }
	)
	switch {
	case errors.As(err, &network), errors.As(err, &lookup):
		return true
	case errors.As(err, &request) && errors.Is(request, io.EOF): // elsewhere, that may be the end of a token
		return true
	case errors.As(err, &timeout) && timeout.Timeout():
		return true
	case errors.As(err, &unsent) && unsent.SafeToRetry():
		return true
	case errors.As(err, &database):
		return slices.ContainsFunc(unavailableStates, func(prefix string) bool { return strings.HasPrefix(database.SQLState(), prefix) })
	}
	return slices.ContainsFunc(connectionErrors, func(target error) bool { return errors.Is(err, target) })
}

// maxRejection is how long a stop retries a save that an application's storage rejects.
const maxRejection = 3 * time.Second

// KeepsRejecting reports whether a stop should give up on a room whose saves to an application's storage have failed
// since a time, the last with err. A storage that is unavailable may come back, and gets all the time that the stop has.
func KeepsRejecting(err error, since time.Time) bool {
	return !Is(err) && time.Since(since) >= maxRejection
}
