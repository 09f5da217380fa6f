package weft_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/weftsync/weft"
	"github.com/weftsync/weft/authz"
	"github.com/weftsync/weft/internal/testutil/poll"
	"github.com/weftsync/weft/internal/testutil/program"
	"github.com/weftsync/weft/internal/wire/canvas"
	"github.com/weftsync/weft/room/files"
	"github.com/weftsync/weft/wefttest"
)

func logTo(lines *program.Log) *slog.Logger { return slog.New(slog.NewTextHandler(lines, nil)) }

func TestWhichErrorsRefuse(t *testing.T) {
	_, noFile := os.Open("no such token")
	badURL := &url.Error{Op: "parse", Err: errors.New("missing protocol scheme")}
	for name, c := range map[string]struct {
		err     error
		refuses bool
	}{
		"a plain error":               {errNoMember, true},
		"no rows":                     {pgx.ErrNoRows, true},
		"an id that is no uuid":       {&pgconn.PgError{Code: "22P02"}, true},
		"a missing file":              {noFile, true},
		"a malformed URL":             {badURL, true},
		"an empty token":              {fmt.Errorf("decode: %w", io.EOF), true},
		"a request that was cut":      {&url.Error{Op: "Get", Err: io.EOF}, false},
		"a denial after a time-out":   {errors.Join(context.DeadlineExceeded, authz.Deny("no")), true},
		"a denial that is undecided":  {fmt.Errorf("%w: %w", weft.ErrUndecided, authz.Deny("no")), true},
		"undecided":                   {fmt.Errorf("%w: down", weft.ErrUndecided), false},
		"a time-out":                  {fmt.Errorf("a query of its own: %w", context.DeadlineExceeded), false},
		"a read's deadline":           {os.ErrDeadlineExceeded, false},
		"a refused connection":        {&net.OpError{Op: "dial", Err: errors.New("refused")}, false},
		"an unknown host":             {&net.DNSError{IsNotFound: true}, false},
		"a connection that was cut":   {fmt.Errorf("receive: %w", io.ErrUnexpectedEOF), false},
		"a database that is stopping": {&pgconn.PgError{Code: "57P01"}, false},
	} {
		t.Run(name, func(t *testing.T) {
			var lines program.Log
			server := wefttest.Start(t, weft.Config{Logger: logTo(&lines), Authorize: func(_ context.Context, r weft.Request) (weft.Grant, error) {
				if r.Token == "good" {
					return weft.Grant{Permission: weft.ReadWrite}, nil
				}
				return weft.Grant{}, c.err
			}})
			status := http.StatusServiceUnavailable
			if c.refuses {
				status = http.StatusForbidden
			}
			_, err := server.TryJoin("board", "bad")
			if no, ok := errors.AsType[*canvas.Refusal](err); !ok || no.Status != status || strings.Contains(no.Text, c.err.Error()) {
				t.Errorf("a new page gets %v, want status %d without the cause", err, status)
			}
			if errors.Is(c.err, errNoMember) && !strings.Contains(lines.String(), errNoMember.Error()) {
				t.Errorf("the log lacks the cause:\n%s", &lines)
			}
			page := server.Join("board", "good")
			err = page.Refresh("bad")
			if c.refuses {
				if err == nil || !strings.Contains(err.Error(), "closed 1008") {
					t.Errorf("the refresh gives %v, want a closed socket", err)
				}
				return
			}
			if !errors.Is(err, weft.ErrUndecided) {
				t.Errorf("the refresh gives %v", err)
			}
			page.Edit(`{"n1/Note":{"_exists":true}}`)
			must(t, page.Refresh("good"))
		})
	}
}

func TestNetworkErrorKeepsNoSessionForEver(t *testing.T) {
	server := wefttest.Start(t, weft.Config{
		Tune: func(s *weft.Settings) { s.Sockets.TokenGrace = time.Millisecond },
		Authorize: func(_ context.Context, r weft.Request) (weft.Grant, error) {
			if r.Refresh {
				return weft.Grant{}, &net.OpError{Op: "dial", Err: errors.New("refused")}
			}
			return weft.Grant{Permission: weft.ReadWrite}, nil
		},
	})
	if server.Join("board", "first").Refresh("second") == nil {
		t.Error("the refresh was granted")
	}
	poll.Until(t, "the session to end", func() bool {
		sessions, err := server.Rooms().Sessions(t.Context(), "board")
		return err == nil && len(sessions) == 0
	})
}

func TestHandshakeIsSetAtEveryCall(t *testing.T) {
	singleAndCluster(t, func(t *testing.T, start func(weft.Config) (a, b *wefttest.Server)) {
		server, _ := start(weft.Config{Authorize: func(_ context.Context, r weft.Request) (weft.Grant, error) {
			h := r.Handshake
			if strings.Contains(h.URL.String()+h.RequestURI+h.FormValue("token"), "secret") || h.FormValue("roomId") != "board" || r.Refresh != (r.Request == nil) {
				t.Errorf("the handshake is %s, and the request %p", h.URL, r.Request)
			}
			defer h.Header.Del("Cookie") // the next call has a copy of its own
			if _, err := h.Cookie("login"); err != nil {
				return weft.Grant{}, err
			}
			if r.Refresh {
				return weft.Grant{Permission: weft.ReadWrite}, nil
			}
			return weft.Grant{Permission: weft.ReadOnly}, nil
		}})
		if _, err := server.TryJoin("board", "secret"); err == nil {
			t.Error("a page without the cookie has joined")
		}
		page := server.WithHeader(http.Header{"Cookie": {"login=ada"}}).Join("board", "secret")
		page.Edit(`{"early/Note":{"_exists":true}}`)
		must(t, page.Refresh("secret"))
		page.Edit(`{"late/Note":{"_exists":true}}`)
		if got := page.Read(); len(got) != 1 || got["late/Note"] == nil {
			t.Error(got)
		}
		_, err := server.WithHeader(http.Header{"Cookie": {"login=" + strings.Repeat("a", 64<<10)}}).TryJoin("board", "secret")
		if err == nil || !strings.Contains(err.Error(), "64 KiB") {
			t.Errorf("a huge request gets %v", err)
		}
	})
}

func TestHandshakeIsSetForAFile(t *testing.T) {
	server := wefttest.Start(t, weft.Config{Files: &files.Config{}, Authorize: func(_ context.Context, r weft.Request) (weft.Grant, error) {
		body, err := io.ReadAll(r.Handshake.Body)
		if len(body) > 0 || err != nil {
			t.Errorf("the handshake has the body %q: %v", body, err)
		}
		return weft.Grant{}, authz.Deny("not for " + r.Handshake.Method)
	}})
	if status, answer := call(server, http.MethodPut, "/?roomId=r&clientId=c&file=f", "content"); status != http.StatusForbidden || answer != "not for PUT\n" {
		t.Error(status, answer)
	}
}

func TestPanicAtARefreshNamesTheHandshake(t *testing.T) {
	var lines program.Log
	server := wefttest.Start(t, weft.Config{Logger: logTo(&lines), Authorize: func(_ context.Context, r weft.Request) (weft.Grant, error) {
		return weft.Grant{Permission: weft.ReadWrite, Subject: r.Request.Header.Get("X-User")}, nil
	}})
	if err := server.Join("board", "token").Refresh("token"); !errors.Is(err, weft.ErrUndecided) || !strings.Contains(lines.String(), "from Handshake") {
		t.Errorf("the refresh gives %v, and the log has: %s", err, &lines)
	}
}

func TestCookiesFromAnotherOriginNeedAllowedOrigins(t *testing.T) {
	const other = "https://other.example.com"
	byCookie := func(_ context.Context, r weft.Request) (weft.Grant, error) {
		if r.Handshake.Header.Get("Cookie") == "" && (r.Request == nil || r.Request.Header.Get("Cookie") == "") {
			return weft.Grant{}, authz.Deny("log in")
		}
		return weft.Grant{Permission: weft.ReadWrite}, nil
	}
	for name, c := range map[string]struct {
		allowed                   []string
		origin, forwarded, cookie string
		joins                     bool
		warnings                  int
	}{
		"another origin":    {nil, other, "", "login=ada", false, 1},
		"another port":      {nil, "http://127.0.0.1:1", "", "login=ada", false, 1},
		"a sandboxed frame": {nil, "null", "", "login=ada", false, 1},
		"the same origin":   {nil, "same", "", "login=ada", true, 0},
		"behind a proxy":    {nil, other, "other.example.com:443, inner", "login=ada", true, 0},
		"no cookie":         {nil, other, "", "", false, 0},
		"no browser":        {nil, "", "", "login=ada", true, 0},
		"an allowed origin": {[]string{other}, other, "", "login=ada", true, 0},
	} {
		var lines program.Log
		server := wefttest.Start(t, weft.Config{Authorize: byCookie, AllowedOrigins: c.allowed, Logger: logTo(&lines)})
		origin := strings.Replace(c.origin, "same", "http"+strings.TrimPrefix(server.URL, "ws"), 1)
		for _, token := range []string{"first", "second"} {
			_, err := server.WithHeader(http.Header{"Origin": {origin}, "X-Forwarded-Host": {c.forwarded}, "Cookie": {c.cookie}}).TryJoin("board", token)
			if (err == nil) != c.joins {
				t.Errorf("%s: %v", name, err)
			}
		}
		if log := lines.String(); strings.Count(log, "Config.AllowedOrigins") != c.warnings || strings.Contains(log, "login=") {
			t.Errorf("%s: the log has: %s", name, log)
		}
	}
}

func TestHandlerReturnsWhenItsSocketEnds(t *testing.T) {
	type tenant struct{}
	contexts, returned := make(chan context.Context, 3), make(chan struct{}, 2)
	server := wefttest.Start(t, weft.Config{Authorize: func(ctx context.Context, _ weft.Request) (weft.Grant, error) {
		contexts <- ctx
		return weft.Grant{Permission: weft.ReadWrite}, nil
	}})
	timeouts := make(chan context.CancelFunc, 2)
	web := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		ctx, timeOut := context.WithCancel(context.WithValue(r.Context(), tenant{}, "acme"))
		timeouts <- timeOut
		server.ServeHTTP(w, r.WithContext(ctx))
		returned <- struct{}{}
	}))
	defer web.Close()
	ctx, cancel := context.WithTimeout(t.Context(), poll.Timeout)
	defer cancel()
	dial := func() *canvas.Conn {
		page, err := canvas.DialWithRetry(ctx, canvas.URL(web.URL, "board", "c", "first"))
		must(t, err)
		t.Cleanup(func() { _ = page.CloseNow() })
		<-contexts
		return page
	}

	page := dial()
	(<-timeouts)()
	must(t, page.Send(ctx, `{"type":"auth-refresh","token":"second"}`))
	atRefresh := <-contexts
	must(t, page.Edit(ctx, "1", `[{"n1/Note":{"_exists":true}}]`))
	if len(returned) > 0 || atRefresh.Value(tenant{}) != "acme" {
		t.Fatalf("after the middleware's time-out, %d handlers have returned, and the tenant is %v", len(returned), atRefresh.Value(tenant{}))
	}
	must(t, page.Leave())
	poll.Until(t, "the handler to return", func() bool { return len(returned) == 1 })
	if got := atRefresh.Value(tenant{}); got != nil {
		t.Errorf("the authorizer can still read the tenant %v", got)
	}

	dial().CloseRead(ctx)
	must(t, server.Close(ctx))
	poll.Until(t, "Close to end the wait", func() bool { return len(returned) == 2 })
}
