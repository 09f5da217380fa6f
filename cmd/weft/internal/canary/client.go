package canary

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"

	"github.com/weftsync/weft/internal/wire/canvas"
)

// client is one connection, used by one goroutine at a time.
type client struct {
	target
	id     string
	socket *canvas.Conn // nil until connected
	pinged func()       // called for each server ping; may be nil
}

// maxMessageBytes limits the size of the joined room, in bytes.
const maxMessageBytes = 64 << 20

// connect joins the room and waits until the server has sent its content.
func (k *client) connect(ctx context.Context, c Config) (err error) {
	if c.TokenInURL {
		k.socket, err = canvas.Dial(ctx, canvas.URL(k.url, c.Room, k.id, c.Token))
	} else {
		k.socket, err = canvas.DialAsPage(ctx, canvas.URL(k.url, c.Room, k.id, ""), c.Token)
	}
	if err != nil {
		return err
	}
	k.socket.SetReadLimit(maxMessageBytes)
	k.socket.Pinged = k.pinged
	if err := k.write(ctx, canvas.Hello); err != nil {
		return err
	}
	mismatch := false
	err = k.await(ctx, "the room's content", func(m canvas.Message) bool {
		mismatch = m.Type == "version-mismatch"
		return mismatch || m.Type == "synced"
	})
	if mismatch {
		return errors.New("the server does not speak version 2 of the protocol")
	}
	return err
}

// send sends a patch for the canary's key.
func (k *client) send(ctx context.Context, id string, content map[string]any) error {
	patches, err := json.Marshal([]any{map[string]any{key: content}})
	if err != nil {
		return err
	}
	return k.write(ctx, canvas.Patch(id, string(patches)))
}

func (k *client) write(ctx context.Context, text string) error {
	return k.explainError(ctx, "to write", k.socket.Send(ctx, text))
}

// await reads until a message matches.
func (k *client) await(ctx context.Context, what string, is func(canvas.Message) bool) error {
	return k.explainError(ctx, what, k.socket.Await(ctx, is))
}

// explainError explains a read or write error. It returns nil if err is nil.
func (k *client) explainError(ctx context.Context, what string, err error) error {
	end := canvas.EndOf(err)
	switch {
	case err == nil:
		return nil
	case end.Code != canvas.Broken:
		return fmt.Errorf("waiting for %s: the server closed with %d %s", what, end.Code, end.Reason)
	case ctx.Err() != nil:
		return fmt.Errorf("waiting for %s: %w", what, context.Cause(ctx))
	}
	return fmt.Errorf("waiting for %s: the connection broke: %w", what, err)
}

// close closes the connection, waiting for a clean close if inOrder is set.
func (k *client) close(inOrder bool) {
	switch {
	case k.socket == nil:
	case inOrder:
		_ = k.socket.Leave() // the check is already done
	default:
		_ = k.socket.CloseNow()
	}
}
