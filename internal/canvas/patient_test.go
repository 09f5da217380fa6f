package canvas

import (
	"errors"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"
)

func TestDialPatientlyWaitsOutLagButNoLimit(t *testing.T) {
	const limit = "server has reached its connection limit"
	var attempts atomic.Int32
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		text := limit
		if attempts.Add(1) == 1 {
			text = FarBehind
		}
		http.Error(w, text, http.StatusServiceUnavailable)
	}))
	defer server.Close()
	_, err := DialPatiently(t.Context(), server.URL)
	refusal, refused := errors.AsType[*Refusal](err)
	if !refused || refusal.Text != limit || attempts.Load() != 2 {
		t.Errorf("after %d attempts: %v", attempts.Load(), err)
	}
}
