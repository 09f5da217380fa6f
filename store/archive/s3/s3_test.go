package s3

import (
	"crypto/md5"
	"crypto/rand"
	"encoding/base64"
	"errors"
	"flag"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/weftsync/weft/internal/testutil/storeserver"
	"github.com/weftsync/weft/store/archive"
	"github.com/weftsync/weft/store/archive/archivetest"
)

var seaweed = flag.Bool("seaweedfs", false, "also test against SeaweedFS")

func open(t *testing.T, url string) *Backend {
	t.Helper()
	l, err := Parse(url)
	if err != nil {
		t.Fatal(err)
	}
	b, err := Open(t.Context(), l)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(b.Close)
	return b
}

func wantError(t *testing.T, err error, want string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), storeserver.SecretKey) ||
		errors.Is(err, archive.ErrNotFound) || errors.Is(err, archive.ErrConflict) {
		t.Errorf("got %v, want an error with %q", err, want)
	}
}

func TestVersity(t *testing.T) {
	server := storeserver.Versity(t)
	storeserver.SetS3Env(t)
	archivetest.Run(t, func(t *testing.T) archive.Backend { return open(t, server.URL("some/"+rand.Text())) })

	t.Run("NeighbouringPrefix", func(t *testing.T) {
		if _, err := open(t, server.URL("team2")).Put(t.Context(), "a", nil, ""); err != nil {
			t.Fatal(err)
		}
		if keys, err := open(t, server.URL("team")).List(t.Context(), "", "", 10); err != nil || len(keys) != 0 {
			t.Errorf("listed %q, %v", keys, err)
		}
	})
	everyCallSays := func(t *testing.T, b *Backend, want string) {
		_, _, get := b.Get(t.Context(), "a", 1)
		_, create := b.Put(t.Context(), "a", nil, "")
		_, replace := b.Put(t.Context(), "a", nil, "tag")
		_, list := b.List(t.Context(), "", "", 1)
		for _, err := range []error{get, create, replace, list, b.Delete(t.Context(), "a")} {
			wantError(t, err, want)
		}
	}
	t.Run("MissingBucket", func(t *testing.T) {
		everyCallSays(t, open(t, strings.Replace(server.URL(""), storeserver.Bucket, "other", 1)), "the bucket other does not exist")
	})
	t.Run("WrongRegion", func(t *testing.T) {
		everyCallSays(t, open(t, server.URL("")+"&region=eu-west-1"), "check the region")
	})
	t.Run("WrongSecret", func(t *testing.T) {
		t.Setenv("AWS_SECRET_ACCESS_KEY", storeserver.SecretKey+"4")
		everyCallSays(t, open(t, server.URL("")), "refuses the credentials")
	})
}

func TestSeaweedFS(t *testing.T) {
	if !*seaweed {
		t.Skip("runs in make test-seaweedfs")
	}
	server := storeserver.Seaweed(t)
	storeserver.SetS3Env(t)
	archivetest.Run(t, func(t *testing.T) archive.Backend {
		if strings.HasSuffix(t.Name(), "/Order") {
			t.Skip("SeaweedFS lists a folder before the keys that extend its name with a dot or a hyphen")
		}
		return open(t, server.URL(rand.Text()))
	})
}

// reply is the answer to one request. It has a body for status 200, and otherwise an error code.
type reply struct {
	request string // the method, and If-Match if there is one
	status  int
	text    string
}

// scripted returns a backend whose server expects exactly these requests. Its ETag is always "e".
func scripted(t *testing.T, script ...reply) *Backend {
	var next atomic.Int64
	t.Cleanup(func() {
		if int(next.Load()) != len(script) {
			t.Errorf("%d requests, want %d", next.Load(), len(script))
		}
	})
	return served(t, httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		if sum := md5.Sum(body); r.Method == http.MethodPut && r.Header.Get("Content-MD5") != base64.StdEncoding.EncodeToString(sum[:]) {
			t.Error("a write lacks the checksum that Object Lock requires")
		}
		step := script[min(int(next.Add(1)), len(script))-1]
		if got := strings.TrimSpace(r.Method + " " + r.Header.Get("If-Match")); got != step.request {
			t.Errorf("got the request %s, want %s", got, step.request)
		}
		w.Header().Set("ETag", `"e"`)
		w.WriteHeader(step.status)
		w.(http.Flusher).Flush() // sends no Content-Length
		if step.status != http.StatusOK && step.text != "" {
			step.text = "<Error><Code>" + step.text + "</Code></Error>"
		}
		io.WriteString(w, step.text)
	})))
}

func served(t *testing.T, server *httptest.Server) *Backend {
	server.Start()
	t.Cleanup(server.Close)
	storeserver.SetS3Env(t)
	return open(t, storeserver.S3{Endpoint: server.URL}.URL(""))
}

func TestPutOutcomes(t *testing.T) {
	var (
		stored  = reply{"PUT", 200, ""}
		failed  = reply{"PUT", 412, "PreconditionFailed"}
		busy    = reply{"PUT", 409, concurrentWrite}
		unclear = reply{"PUT", 500, "InternalError"}
	)
	for name, c := range map[string]struct {
		was       archive.Tag
		script    []reply
		want      error
		wantError string
	}{
		"429 is waited out":      {script: []reply{{"PUT", 429, "TooManyRequests"}, stored}},
		"409 is repeated":        {script: []reply{busy, stored}},
		"409, then a winner":     {script: []reply{busy, failed}, want: archive.ErrConflict},
		"409 to the end":         {script: []reply{busy, busy, busy}, want: archive.ErrConflict},
		"refused by own write":   {script: []reply{unclear, failed, {"GET", 200, "mine"}}},
		"unclear, then replaced": {script: []reply{unclear, failed, {"GET", 200, "else"}}, wantError: "no clear reply"},
		"no conditions":          {script: []reply{{"PUT", 501, "NotImplemented"}}, wantError: "no conditional writes"},
		"full disk":              {script: []reply{{"PUT", 507, "XMinioStorageFull"}}, want: archive.ErrFull},
		"quota of Ceph":          {script: []reply{{"PUT", 403, "QuotaExceeded"}}, want: archive.ErrFull},
		"quota of MinIO":         {script: []reply{{"PUT", 400, "XMinioAdminBucketQuotaExceeded"}}, want: archive.ErrFull},
		"missing key":            {was: "e", script: []reply{{`PUT "e"`, 404, "NoSuchKey"}}, want: archive.ErrConflict},
		"stale tag keeps quotes": {was: "d", script: []reply{{`PUT "d"`, 412, ""}, {"HEAD", 200, ""}}, want: archive.ErrConflict},
	} {
		t.Run(name, func(t *testing.T) {
			tag, err := scripted(t, c.script...).Put(t.Context(), "a", []byte("mine"), c.was)
			if c.wantError != "" {
				wantError(t, err, c.wantError)
			} else if !errors.Is(err, c.want) || err == nil && tag != "e" {
				t.Errorf("got %q, %v, want the error %v", tag, err, c.want)
			}
		})
	}
}

func TestStoreThatRefusesQuotes(t *testing.T) {
	b := scripted(t, reply{`PUT "e"`, 412, ""}, reply{"HEAD", 200, ""}, reply{"PUT e", 200, ""}, reply{"PUT e", 200, ""})
	for range 2 {
		if _, err := b.Put(t.Context(), "a", nil, "e"); err != nil {
			t.Fatal(err)
		}
	}
}

func TestGetErrors(t *testing.T) {
	for want, r := range map[string]reply{
		"s3:ListBucket":      {"GET", 403, "AccessDenied"},
		"check the endpoint": {"GET", 404, ""},
		"check the region":   {"GET", 301, "PermanentRedirect"},
		"too large":          {"GET", 200, "12345"},
	} {
		_, _, err := scripted(t, r).Get(t.Context(), "a", 4)
		wantError(t, err, want)
	}
}

func TestListIsCompleteOrAnError(t *testing.T) {
	page := func(more string, keys ...string) reply {
		for _, key := range keys {
			more += "<Contents><Key>" + key + "</Key></Contents>"
		}
		return reply{"GET", 200, "<ListBucketResult>" + more + "</ListBucketResult>"}
	}
	const cut = "<IsTruncated>true</IsTruncated>"
	keys, err := scripted(t, page(cut+"<NextContinuationToken>1</NextContinuationToken>", "a/"), page("", "a/1")).List(t.Context(), "", "", 5)
	if err != nil || !slices.Equal(keys, []string{"a/1"}) {
		t.Errorf("listed %q, %v", keys, err)
	}
	_, err = scripted(t, page("", "a/1", "a.h")).List(t.Context(), "", "", 5)
	wantError(t, err, "bytewise")
	_, err = scripted(t, page(cut, "a")).List(t.Context(), "", "", 5)
	wantError(t, err, "cut a list short")
}

func TestUnsupportedStores(t *testing.T) {
	storeserver.SetS3Env(t)
	for want, l := range map[string]Location{
		"directory bucket":    {Bucket: "weft--usw2-az1--x-s3", Region: "us-west-2"},
		"use gs://weft/rooms": {Bucket: "weft", Prefix: "rooms", Endpoint: "https://storage.googleapis.com"},
	} {
		_, err := Open(t.Context(), l)
		wantError(t, err, want)
	}
}

func TestMissingSettings(t *testing.T) {
	storeserver.SetS3Env(t)
	_, err := Open(t.Context(), Location{Bucket: "weft"})
	wantError(t, err, "?region=")

	server := httptest.NewServer(http.NotFoundHandler())
	defer server.Close()
	t.Setenv("AWS_ACCESS_KEY_ID", "")
	_, _, err = open(t, storeserver.S3{Endpoint: server.URL}.URL("")).Get(t.Context(), "a", 1)
	wantError(t, err, "set AWS_ACCESS_KEY_ID")
}

func TestParallelCallsReuseConnections(t *testing.T) {
	const calls = 64
	var (
		arrived     [2]sync.WaitGroup
		connections atomic.Int64
	)
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		round := &arrived[r.URL.Path[len(r.URL.Path)-1]-'0']
		round.Done()
		round.Wait()
		w.WriteHeader(http.StatusNoContent)
	}))
	server.Config.ConnState = func(_ net.Conn, state http.ConnState) {
		if state == http.StateNew {
			connections.Add(1)
		}
	}
	arrived[0].Add(calls)
	arrived[1].Add(calls)
	b := served(t, server)
	for round := range arrived {
		var callers sync.WaitGroup
		for range calls {
			callers.Go(func() {
				if err := b.Delete(t.Context(), fmt.Sprint(round)); err != nil {
					t.Error(err)
				}
			})
		}
		callers.Wait()
	}
	if n := connections.Load(); n != calls {
		t.Errorf("%d connections for two rounds of %d calls", n, calls)
	}
}
