// Package authztest provides helpers for testing authorizers.
package authztest

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/weftsync/weft/authz"
	"github.com/weftsync/weft/room"
)

// Refused checks that err is a refusal that fits a close frame and quotes none
// of the secrets, and returns its reason.
func Refused(t *testing.T, err error, secrets ...string) string {
	t.Helper()
	var d *authz.Denied
	if !errors.As(err, &d) {
		t.Fatalf("got error %v, want a *Denied", err)
	}
	if d.Reason == "" || len(d.Reason) > authz.MaxReason || !utf8.ValidString(d.Reason) {
		t.Errorf("reason %q does not fit a close frame", d.Reason)
	}
	ExpectNoSecrets(t, err, secrets...)
	return d.Reason
}

// Failed checks that err is an error other than a refusal and quotes no secret.
func Failed(t *testing.T, err error, secrets ...string) {
	t.Helper()
	var d *authz.Denied
	if err == nil || errors.As(err, &d) {
		t.Fatalf("got %v, want an error that is no *Denied", err)
	}
	ExpectNoSecrets(t, err, secrets...)
}

// ExpectNoSecrets checks that no error in a chain quotes a secret.
func ExpectNoSecrets(t *testing.T, err error, secrets ...string) {
	t.Helper()
	for ; err != nil; err = errors.Unwrap(err) {
		for _, text := range []string{err.Error(), fmt.Sprintf("%+v", err), fmt.Sprintf("%#v", err)} {
			for _, secret := range secrets {
				if secret != "" && strings.Contains(text, secret) {
					t.Errorf("error text %q quotes %q", text, secret)
				}
			}
		}
	}
}

// ExpectKind checks that err is a refusal of the given kind.
func ExpectKind(t *testing.T, what string, err error, want authz.Kind) {
	t.Helper()
	var denied *authz.Denied
	if !errors.As(err, &denied) || denied.Kind != want {
		t.Errorf("%s: %v, want a refusal of kind %s", what, err, want)
	}
}

// Must returns v, or panics if err is not nil.
func Must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

// Authorize authorizes client c1.
func Authorize(a authz.Authorizer, roomID, token string) (room.Grant, error) {
	return a.Authorize(context.Background(), authz.Info{RoomID: roomID, ClientID: "c1", Token: token})
}

// RoundTrip adapts a function to an http.RoundTripper.
type RoundTrip func(*http.Request) (*http.Response, error)

// RoundTrip calls f.
func (f RoundTrip) RoundTrip(r *http.Request) (*http.Response, error) { return f(r) }

// Response returns a response with the given status and body.
func Response(status int, body string) *http.Response {
	return &http.Response{StatusCode: status, Header: http.Header{}, Body: io.NopCloser(strings.NewReader(body))}
}
