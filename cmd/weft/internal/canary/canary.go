// Package canary checks Weft servers end to end. It joins a room through each of several URLs,
// makes an edit through the first, waits for it on the others, and then deletes it. [Run] is the
// entry point.
package canary

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/url"
	"reflect"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/weftsync/weft/internal/wire/canvas"
)

// Config describes what to check.
type Config struct {
	// URLs are the server URLs: ws, wss, http or https, with any path and query. A single URL is
	// joined twice, like two clients behind a load balancer.
	URLs []string
	// Room and Token are used by every client. The token must grant write access. The canary writes
	// a single key, which leaves a tombstone.
	Room, Token string
	// TokenInURL sends the token as the published client does, and not in a header as the browser module does.
	TokenInURL bool
	// Client is the part of each client id before the colon, so a token restricted to this client
	// works.
	Client string
	// Report receives a line for each successful step, with its duration.
	Report io.Writer
}

// ErrConfig is wrapped by errors about the config.
var ErrConfig = errors.New("invalid configuration")

// key is the key the canary writes. It is the same on every run, because each deleted key leaves a
// tombstone in the room.
const key = "weft-canary/probe"

// cleanupTimeout is the timeout for deleting the edit after a failure.
const cleanupTimeout = 2 * time.Second

// Run checks the servers. The error names the step and URL that failed. ctx bounds the whole run.
func Run(ctx context.Context, c Config) (err error) {
	targets, err := c.targets()
	if err != nil {
		return err
	}
	nonce := rand.Text()
	clients := make([]*client, len(targets))
	for i, t := range targets {
		clients[i] = &client{target: t, id: fmt.Sprintf("%s:%s-%d", c.Client, nonce, i+1)}
	}
	defer func() {
		each(clients, func(_ int, k *client) error { k.close(err == nil); return nil })
	}()
	if err := c.connect(ctx, clients); err != nil {
		return err
	}
	writer := clients[0]
	edit := map[string]any{"_exists": true, "nonce": nonce, "numbers": []any{1.5, -2.0, 0.0}, "text": "canary \U0001F426"}
	if err := c.patch(ctx, writer, clients, nonce, edit); err != nil {
		return cleanUp(ctx, writer, nonce, err)
	}
	if err := c.patch(ctx, writer, clients, nonce+"-delete", map[string]any{"_exists": false}); err != nil {
		return cleanUp(ctx, writer, nonce, fmt.Errorf("removing the edit: %w", err))
	}
	_, err = fmt.Fprintf(c.Report, "ok: an edit through %s was acknowledged and seen by %d more, in room %q\n", writer.name, len(clients)-1, c.Room)
	return err
}

// cleanUp tries to delete the edit after a failure, and returns the failure. If the server has
// corrected the writer by the time it acknowledges the deletion, the error says so.
func cleanUp(ctx context.Context, writer *client, nonce string, failure error) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), cleanupTimeout)
	defer cancel()
	id, refused := nonce+"-clean", false
	if writer.send(ctx, id, map[string]any{"_exists": false}) == nil {
		_ = writer.await(ctx, "the deletion", func(m canvas.Message) bool { // best effort; the run has already failed
			refused = m.Type == "patch" && m.ClientID == "" && strings.Contains(string(m.DocumentPatches), key)
			return refused || m.Type == "ack" && m.MessageID == id
		})
	}
	if refused {
		return fmt.Errorf("%w; the server refused the write: the token needs write access and, if the rules have roles, "+
			"a role that may create and delete any component (--role)", failure)
	}
	return failure
}

// patch writes through one client and waits until the write is acknowledged and the other clients
// have received it.
func (c Config) patch(ctx context.Context, writer *client, clients []*client, id string, content map[string]any) error {
	sent := make(chan struct{})
	names := func(k *client) string {
		switch {
		case k == writer && content["_exists"] == false:
			return "delete"
		case k == writer:
			return "ack"
		}
		return "broadcast"
	}
	var began time.Time
	return c.runStep(ctx, names, clients, func(ctx context.Context, k *client) (time.Duration, error) {
		if k == writer {
			began = time.Now()
			err := k.send(ctx, id, content)
			close(sent)
			if err == nil {
				err = k.await(ctx, "the acknowledgement of the edit", func(m canvas.Message) bool { return m.Type == "ack" && m.MessageID == id })
			}
			return time.Since(began), err
		}
		err := k.await(ctx, "the edit (which needs write access)", func(m canvas.Message) bool { return isPatchBy(m, writer.id, content) })
		<-sent
		return time.Since(began), err
	})
}

func (c Config) connect(ctx context.Context, clients []*client) error {
	return c.runStep(ctx, func(*client) string { return "connect" }, clients, func(ctx context.Context, k *client) (time.Duration, error) {
		began := time.Now()
		err := k.connect(ctx, c)
		return time.Since(began), err
	})
}

// errOtherClientFailed cancels the remaining clients when one fails.
var errOtherClientFailed = errors.New("another client has failed")

// runStep runs one step on all clients concurrently and reports how long each took. If one fails, the
// others are canceled.
func (c Config) runStep(ctx context.Context, name func(*client) string, clients []*client, do func(context.Context, *client) (time.Duration, error)) error {
	ctx, giveUp := context.WithCancelCause(ctx)
	defer giveUp(nil)
	took := make([]time.Duration, len(clients))
	errs := each(clients, func(i int, k *client) (err error) {
		if took[i], err = do(ctx, k); err != nil {
			giveUp(errOtherClientFailed)
		}
		return err
	})
	for i, k := range clients {
		if errors.Is(errs[i], errOtherClientFailed) {
			errs[i] = nil
			continue
		}
		if errs[i] != nil {
			errs[i] = fmt.Errorf("%s %s: %w", name(k), k.name, errs[i])
			continue
		}
		if _, err := fmt.Fprintf(c.Report, "%-10s %-40s %8.1f ms\n", name(k), k.name, float64(took[i].Microseconds())/1000); err != nil {
			return err
		}
	}
	return errors.Join(errs...)
}

func each(clients []*client, do func(int, *client) error) []error {
	errs := make([]error, len(clients))
	var all sync.WaitGroup
	for i, k := range clients {
		all.Go(func() { errs[i] = do(i, k) })
	}
	all.Wait()
	return errs
}

// target is a URL to connect to, with a display name that omits possible secrets.
type target struct {
	url, name string
}

func (c Config) targets() ([]target, error) {
	urls := c.URLs
	switch {
	case len(urls) == 0:
		return nil, fmt.Errorf("%w: there is no URL to try", ErrConfig)
	case len(urls) == 1:
		urls = []string{urls[0], urls[0]}
	}
	var list []target
	for i, text := range urls {
		u, err := url.Parse(text)
		if err != nil || u.Host == "" {
			return nil, fmt.Errorf("%w: URL %d is invalid: expected a URL such as wss://canvas.example.com", ErrConfig, i+1)
		}
		switch u.Scheme {
		case "ws", "wss":
		case "http", "https":
			u.Scheme = "ws" + strings.TrimPrefix(u.Scheme, "http")
		default:
			return nil, fmt.Errorf("%w: URL %d must begin with ws://, wss://, http:// or https://", ErrConfig, i+1)
		}
		name := u.Scheme + "://" + u.Host + u.EscapedPath()
		if len(c.URLs) == 1 {
			name += fmt.Sprintf(" (%d)", i+1)
		}
		list = append(list, target{u.String(), name})
	}
	return list, nil
}

// isPatchBy reports whether m is a patch in which client wrote content.
func isPatchBy(m canvas.Message, client string, content map[string]any) bool {
	var patches []map[string]any
	if m.Type != "patch" || m.ClientID != client || json.Unmarshal(m.DocumentPatches, &patches) != nil {
		return false
	}
	return slices.ContainsFunc(patches, func(p map[string]any) bool { return reflect.DeepEqual(p[key], any(content)) })
}
