package commands

import (
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"testing"
)

func TestDoctorReadsTheArchive(t *testing.T) {
	dir, url := newArchive(t)
	ready := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	defer ready.Close()
	args := []string{"doctor", "--format", "nagios", "--api-url", ready.URL, "--archive-url", url}
	_, out, _ := weft.Run(t, nil, args...)
	contains(t, out, "OK archive: "+url+" answers")
	if err := os.RemoveAll(dir); err != nil {
		t.Fatal(err)
	}
	_, out, _ = weft.Run(t, nil, args...)
	contains(t, out, "CRITICAL archive: ")
}

func TestDoctorSaysThatArchivingIsBehind(t *testing.T) {
	for name, answers := range map[string]map[string]string{
		"at the admin address": {"/readyz": "ok\narchive: 2m behind (rooms that wait: 3)\n"},
		"at the API's":         {"/v1/nodes": `{"items":[{"state":"active"}]}`, "/v1/archive": `{"lagSeconds":120,"pending":3}`},
	} {
		t.Run(name, func(t *testing.T) {
			node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				if answers[r.URL.Path] == "" {
					w.WriteHeader(http.StatusNotFound)
				}
				_, _ = io.WriteString(w, answers[r.URL.Path])
			}))
			defer node.Close()
			_, out, _ := weft.Run(t, nil, "doctor", "--format", "nagios", "--api-url", node.URL)
			contains(t, out, "WARNING archiving: 2m behind (rooms that wait: 3)")
		})
	}
}
