package canvas

import (
	"context"
	"errors"
	"strings"
	"time"
)

// FarBehind is in the text of a refusal that is due to the server's lag. Limits have the same reason, but other texts.
const FarBehind = "server is overloaded"

// DialPatiently is [Dial], but tries again while the server is far behind, as any server may be on a busy machine.
func DialPatiently(ctx context.Context, url string) (*Conn, error) {
	for {
		conn, err := Dial(ctx, url)
		refusal, refused := errors.AsType[*Refusal](err)
		if !refused || !strings.Contains(refusal.Text, FarBehind) {
			return conn, err
		}
		select {
		case <-ctx.Done():
			return nil, err
		case <-time.After(100 * time.Millisecond):
		}
	}
}
