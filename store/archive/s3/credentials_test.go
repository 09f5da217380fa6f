package s3

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/weftsync/weft/internal/testutil/storeserver"
)

// A role's credentials can end before the time that they state.
func TestExpiredCredentialsAreReplaced(t *testing.T) {
	var issued atomic.Int64
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch {
		case r.URL.Path == "/role":
			fmt.Fprintf(w, `{"AccessKeyId":"key-%d","SecretAccessKey":"s","Token":"t","Expiration":%q}`,
				issued.Add(1), time.Now().Add(6*time.Hour).Format(time.RFC3339))
		case strings.Contains(r.Header.Get("Authorization"), "key-1/"):
			http.Error(w, `<Error><Code>ExpiredToken</Code><Message>expired</Message></Error>`, http.StatusBadRequest)
		default:
			w.Header().Set("ETag", `"1"`)
			fmt.Fprint(w, "content")
		}
	}))
	defer server.Close()
	storeserver.SetS3Env(t)
	t.Setenv("AWS_ACCESS_KEY_ID", "")
	t.Setenv("AWS_SECRET_ACCESS_KEY", "")
	t.Setenv("AWS_CONTAINER_CREDENTIALS_FULL_URI", server.URL+"/role")
	b, err := Open(t.Context(), Location{Bucket: "b", Endpoint: server.URL, PathStyle: true})
	if err != nil {
		t.Fatal(err)
	}
	defer b.Close()
	if body, _, err := b.Get(t.Context(), "key", 100); string(body) != "content" || issued.Load() != 2 {
		t.Errorf("got %q, %v, after %d credentials", body, err, issued.Load())
	}
}
