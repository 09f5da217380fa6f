package server

import (
	"net/http"
	"net/url"
	"testing"

	"github.com/weftsync/weft/cmd/weft/internal/clitest"
	"github.com/weftsync/weft/internal/wire/canvas"
)

func TestPlaygroundOnlyReadsHistory(t *testing.T) {
	archive := url.URL{Scheme: "file", Path: t.TempDir()}
	dev := weft.Launch(t, nil, "--dev", "--archive-url", archive.String()).Ready(t)
	conn := dev.Dial(t, "r", "anything")
	defer conn.CloseNow()
	clitest.Send(t, conn, canvas.Hello)
	clitest.Send(t, conn, `{"type":"patch","messageId":"m","documentPatches":[{"a/Note":{"_exists":true}}]}`)
	clitest.AwaitText(t, conn, `"ack"`)

	const history, document = "/replay/v1/rooms/r/history", "/replay/v1/rooms/r/document?at=1"
	for _, c := range []struct {
		method, path, header, value string
		want                        int
	}{
		{"GET", history, "Sec-Fetch-Site", "same-origin", http.StatusOK},
		{"GET", document, "X-Forwarded-For", "192.0.2.1", http.StatusOK},
		{"GET", document, "Sec-Fetch-Site", "cross-site", http.StatusForbidden},
		{"GET", document, "Origin", "http://other.example", http.StatusForbidden},
		{"GET", history, "Host", "other.example", http.StatusForbidden},
		{"PATCH", document, "", "", http.StatusMethodNotAllowed},
		{"POST", "/replay/v1/rooms/r/restore", "", "", http.StatusMethodNotAllowed},
		{"GET", "/replay/v1/rooms", "", "", http.StatusNotFound},
		{"GET", "/replay/v1/rooms/r/sessions", "", "", http.StatusNotFound},
		{"GET", "/v1/rooms/r/history", "", "", http.StatusNotFound},
	} {
		r, err := http.NewRequestWithContext(t.Context(), c.method, "http://"+dev.Listen+c.path, nil)
		if err != nil {
			t.Fatal(err)
		}
		if c.header == "Host" {
			r.Host = c.value
		} else if c.header != "" {
			r.Header.Set(c.header, c.value)
		}
		r.Close = true
		response, err := http.DefaultClient.Do(r)
		if err != nil {
			t.Fatal(err)
		}
		_ = response.Body.Close()
		if response.StatusCode != c.want {
			t.Errorf("%+v: %s", c, response.Status)
		}
	}

	s := weft.Start(t, clitest.WithSecret)
	want, text, _ := clitest.Get(t, s.Listen, "/anything")
	for _, path := range []string{history, document} {
		if status, body, _ := clitest.Get(t, s.Listen, path); status != want || body != text {
			t.Errorf("%s without --dev: %d %s", path, status, body)
		}
	}
}
