package commands

import (
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/weftsync/weft/internal/storage/writebehind"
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
			contains(t, doctorOf(t, answers), "WARNING archiving: 2m behind (rooms that wait: 3)")
		})
	}
}

func TestDoctorReportsAnArchiveRollbackForADay(t *testing.T) {
	api := func(found time.Time) map[string]string {
		return map[string]string{"/v1/nodes": `{"items":[{"state":"active"}]}`, "/v1/archive": `{"wentBack":"` + found.Format(time.RFC3339) + `"}`}
	}
	found := time.Now().Add(-23 * time.Hour)
	for _, answers := range []map[string]string{api(found), {"/readyz": "ok\narchive: " + writebehind.RollbackWarning(found)}} {
		out := doctorOf(t, answers)
		contains(t, out, "WARNING archive: went back in time (found at "+found.UTC().Format(time.RFC3339))
		contains(t, out, "repeat the erasures")
		if strings.Contains(out, "caught up") {
			t.Errorf("it advises to wait:\n%s", out)
		}
	}
	if out := doctorOf(t, api(found.Add(-2*time.Hour))); strings.Contains(out, "went back") {
		t.Errorf("after a day:\n%s", out)
	}
}

// doctorOf returns what the doctor prints about a server that gives these answers, by path.
func doctorOf(t *testing.T, answers map[string]string) string {
	t.Helper()
	node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if answers[r.URL.Path] == "" {
			w.WriteHeader(http.StatusNotFound)
		}
		_, _ = io.WriteString(w, answers[r.URL.Path])
	}))
	defer node.Close()
	_, out, _ := weft.Run(t, nil, "doctor", "--format", "nagios", "--api-url", node.URL)
	return out
}
