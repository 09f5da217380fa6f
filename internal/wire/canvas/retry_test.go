package canvas

import (
	"context"
	"errors"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"
)

func TestDialRetriesOnOverloadButNotOnLimits(t *testing.T) {
	const limit = "server has reached its connection limit"
	var attempts atomic.Int32
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		text := limit
		if attempts.Add(1) == 1 {
			text = OverloadedText
		}
		http.Error(w, text, http.StatusServiceUnavailable)
	}))
	defer server.Close()
	_, err := DialWithRetry(t.Context(), server.URL)
	refusal, refused := errors.AsType[*Refusal](err)
	if !refused || refusal.Text != limit || attempts.Load() != 2 {
		t.Errorf("after %d attempts: %v", attempts.Load(), err)
	}
}

func TestAttemptThatIsCutOffKeepsTheEarlierRefusal(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	refusal := &Refusal{Text: OverloadedText}
	attempts := 0
	err := retryWhileOverloaded(ctx, func() error {
		if attempts++; attempts == 1 {
			return refusal
		}
		cancel()
		return ctx.Err()
	})
	if !errors.Is(err, refusal) {
		t.Errorf("got %v", err)
	}
}
