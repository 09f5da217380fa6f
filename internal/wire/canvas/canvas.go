// Package canvas is a client connection to a room, for `weft canary`, tests and benchmarks. It
// implements only the client side of the protocol; measuring, keeping a document and reconnecting
// are up to the caller.
//
// The load generator has its own connection type, for speed.
package canvas

import (
	"bytes"
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"regexp"
	"strings"
	"sync/atomic"

	"github.com/coder/websocket"
)

// Conn is a socket in a room. One goroutine at a time may read; any may write.
type Conn struct {
	*websocket.Conn
	// Pinged, if set, is called by the reading goroutine for each ping. Set it before the first
	// read.
	Pinged func()

	sending atomic.Int32 // messages being written
}

// NewestBuild is the build number that Weft's own clients report. They are not part of an application, so the
// oldestBuild in a server's rules must not apply to them.
const NewestBuild = "9223372036854775807"

// URL returns the connect URL for a room. The server's URL may have its own path and query. An empty token is left out.
func URL(server, room, client, token string) string {
	u, err := url.Parse(server)
	if err != nil {
		return server // Dial will report the error
	}
	query := u.Query()
	query.Set("roomId", room)
	query.Set("clientId", client)
	if token != "" {
		query.Set("token", token)
	}
	if !query.Has("build") {
		query.Set("build", NewestBuild)
	}
	u.RawQuery = query.Encode()
	return u.String()
}

// Refusal is the error from [Dial] when the server responds without upgrading.
type Refusal struct {
	Status int
	Reason string // the Weft-Reason header
	Text   string // one human-readable line
}

func (r *Refusal) Error() string {
	summary := fmt.Sprintf("answered with %d %s", r.Status, http.StatusText(r.Status))
	if r.Reason != "" {
		summary += " (" + r.Reason + ")"
	}
	if r.Text != "" {
		summary += ": " + r.Text
	}
	return summary
}

// maxText is how much of a refusal's text is kept, in bytes.
const maxText = 300

func refusalOf(answer *http.Response) *Refusal {
	r := &Refusal{Status: answer.StatusCode, Reason: answer.Header.Get("Weft-Reason")}
	if strings.HasPrefix(answer.Header.Get("Content-Type"), "text/plain") {
		text, _ := io.ReadAll(io.LimitReader(answer.Body, maxText)) // best effort
		r.Text, _, _ = strings.Cut(strings.TrimSpace(string(text)), "\n")
	}
	return r
}

// Dial opens a socket with no message size limit. The caller must close it. Errors never include
// the URL, which contains the token.
func Dial(ctx context.Context, url string) (*Conn, error) { return dial(ctx, url, nil) }

// plainToken matches the tokens that a subprotocol's name can hold as they are.
var plainToken = regexp.MustCompile(`^[\w.-]+$`)

// DialAsPage is like [Dial], but sends the token as the browser module does: among the subprotocols, and not in the URL.
func DialAsPage(ctx context.Context, url, token string) (*Conn, error) {
	offer := "weft.token." + token
	if !plainToken.MatchString(token) {
		offer = "weft.base64url." + base64.RawURLEncoding.EncodeToString([]byte(token))
	}
	c, err := dial(ctx, url, nil, "weft", offer)
	if err == nil && c.Subprotocol() != "weft" {
		_ = c.CloseNow()
		return nil, errors.New("the response lacks the header Sec-WebSocket-Protocol: weft, so browsers close the socket; every proxy must pass that header on, in both directions")
	}
	return c, err
}

func dial(ctx context.Context, url string, header http.Header, subprotocols ...string) (*Conn, error) {
	c := &Conn{}
	//nolint:bodyclose // Dial takes care of it
	socket, answer, err := websocket.Dial(ctx, url, &websocket.DialOptions{HTTPHeader: header, Subprotocols: subprotocols, OnPingReceived: func(context.Context, []byte) bool {
		if c.Pinged != nil {
			c.Pinged()
		}
		// Skip the pong while sending: the message also shows that we are alive. The library closes
		// the socket if a pong waits behind a message for 5 s, and a server may stall a message for
		// longer.
		return c.sending.Load() == 0
	}})
	switch {
	case err == nil:
		socket.SetReadLimit(-1)
		c.Conn = socket
		return c, nil
	case answer != nil && answer.StatusCode == http.StatusSwitchingProtocols:
		return nil, errors.New("the upgrade response is not from a WebSocket server")
	case answer != nil:
		return nil, refusalOf(answer)
	case ctx.Err() != nil:
		return nil, fmt.Errorf("no connection: %w", context.Cause(ctx))
	}
	for next := errors.Unwrap(err); next != nil; next = errors.Unwrap(err) { // the outer ones quote the URL
		err = next
	}
	return nil, fmt.Errorf("no connection: %w", err)
}

// Hello is the first message from a client with no room state. The answer ends with a message of
// type synced.
const Hello = `{"type":"reconnect","protocolVersion":2,"lastTimestamp":0}`

// Patch returns a message that changes the document. The ack echoes id; documentPatches is a JSON
// array.
func Patch(id, documentPatches string) string {
	return fmt.Sprintf(`{"type":"patch","messageId":%q,"documentPatches":%s}`, id, documentPatches)
}

// Send writes a message.
func (c *Conn) Send(ctx context.Context, text string) error {
	c.sending.Add(1)
	defer c.sending.Add(-1)
	return c.Write(ctx, websocket.MessageText, []byte(text))
}

// Message holds the fields of a server message that callers need.
type Message struct {
	Type            string
	MessageID       string
	ClientID        string
	Timestamp       *int64 // nil: the message has none
	Since           int64
	DocumentPatches json.RawMessage

	Text []byte `json:"-"` // the whole message
}

// Next reads a message. After an error there are no more.
func (c *Conn) Next(ctx context.Context) (m Message, err error) {
	_, text, err := c.Read(ctx)
	if err != nil {
		return m, err
	}
	if err := json.Unmarshal(text, &m); err != nil {
		_ = c.CloseNow()
		return m, fmt.Errorf("unreadable message: %w", err)
	}
	m.Text = text
	return m, nil
}

// Await reads until a message satisfies is.
func (c *Conn) Await(ctx context.Context, is func(Message) bool) error {
	for {
		if m, err := c.Next(ctx); err != nil || is(m) {
			return err
		}
	}
}

// ReadUntil reads until a message contains text.
func (c *Conn) ReadUntil(ctx context.Context, text string) error {
	err := c.Await(ctx, func(m Message) bool { return bytes.Contains(m.Text, []byte(text)) })
	if err != nil {
		return fmt.Errorf("waiting for %s: %w", text, err)
	}
	return nil
}

// Edit sends a patch and reads until it is acknowledged.
func (c *Conn) Edit(ctx context.Context, id, documentPatches string) error {
	if err := c.Send(ctx, Patch(id, documentPatches)); err != nil {
		return err
	}
	return c.ReadUntil(ctx, fmt.Sprintf(`{"type":"ack","messageId":%q`, id))
}

// Leave sends a close frame and waits for the server's reply.
func (c *Conn) Leave() error { return c.Close(websocket.StatusNormalClosure, "") }

// Broken is the code of a socket that ended without a close frame.
const Broken = 1006

// End is how a socket ended: the code and the reason of the server's close frame, 1005 if the frame had no code.
type End struct {
	Code   int
	Reason string
}

func (e End) String() string { return fmt.Sprintf("closed %d %q", e.Code, e.Reason) }

// EndOf returns how the socket ended, given a read or write error.
func EndOf(err error) End {
	if frame, ok := errors.AsType[websocket.CloseError](err); ok {
		return End{int(frame.Code), frame.Reason}
	}
	return End{Code: Broken}
}
