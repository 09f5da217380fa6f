package commands

import (
	"testing"
	"time"
)

func TestParseMoment(t *testing.T) {
	berlin, err := time.LoadLocation("Europe/Berlin")
	if err != nil {
		t.Fatal(err)
	}
	now := time.Date(2026, 3, 29, 15, 0, 0, 0, berlin) // the clocks went forward in the night
	for typed, want := range map[string]string{
		"": "", "0": "0", " 812 ": "812",
		"now":                        "2026-03-29T13:00:00Z",
		"1h":                         "2026-03-29T12:00:00Z",
		"1h ago":                     "2026-03-29T12:00:00Z",
		"An hour  ago":               "2026-03-29T12:00:00Z",
		"90 minutes ago":             "2026-03-29T11:30:00Z",
		"1h30m":                      "2026-03-29T11:30:00Z",
		"1.5 hours":                  "2026-03-29T11:30:00Z",
		"1 min 5 s ago":              "2026-03-29T12:58:55Z",
		"2d":                         "2026-03-27T13:00:00Z",
		"1w":                         "2026-03-22T13:00:00Z",
		"14:30":                      "2026-03-29T12:30:00Z",
		"9:05:07":                    "2026-03-29T07:05:07.999999999Z",
		"today":                      "2026-03-28T23:00:00Z",
		"today 14:30":                "2026-03-29T12:30:00Z",
		"yesterday":                  "2026-03-28T14:00:00Z",
		"Yesterday 14:30":            "2026-03-28T13:30:00Z",
		"2026-01-26":                 "2026-01-25T23:00:00Z",
		"2026-01-26 14:30":           "2026-01-26T13:30:00Z",
		"2026-01-26T14:30:05":        "2026-01-26T13:30:05Z",
		"2026-01-26T14:30:05.25Z":    "2026-01-26T14:30:05.25Z",
		"2026-01-26T14:30:05-05:00":  "2026-01-26T19:30:05Z",
		"2026-01-26 14:30:05 +05:30": "2026-01-26T09:00:05.999999999Z",
		"2026-01-26 14:30:05.120":    "2026-01-26T13:30:05.120999999Z",
		"8:41pm":                     "2026-03-29T18:41:00Z",
		"12 a.m.":                    "2026-03-28T23:00:00Z",
		"yesterday at 14:30":         "2026-03-28T13:30:00Z",
		"2 PM yesterday":             "2026-03-28T13:00:00Z",
		"2026-01-26, 12:05 pm":       "2026-01-26T11:05:00Z",
		"2026-01-26 14:30 UTC":       "2026-01-26T14:30:00Z",
		"2026-01-26 14:30 +0100":     "2026-01-26T13:30:00Z",
		"2026-01-26T14:30:05-0500":   "2026-01-26T19:30:05Z",
		"2:30 GMT+2":                 "2026-03-29T00:30:00Z",
		"1:00 +12:00":                "2026-03-29T13:00:00Z",
		"2025-10-26 02:30 +01:00":    "2025-10-26T01:30:00Z",
	} {
		if m, err := parseMoment(typed, now); err != nil || m.String() != want {
			t.Errorf("%q is read as %s, want %s; error %v", typed, m, want, err)
		}
	}
	for _, typed := range []string{
		" ", "ago", "-5", "-1h", "1.5", "1h30", "1 month ago", "1M", "3 parsecs", "soon", "25:00", "2:30", "2026-02-30", "26.12.2026",
		"99999999999999999999", "9999999999 days", "1h ago ago", "0915", "13pm", "UTC", "at", "today 14", "14:30 EST", "14:30 +25", "2025-10-26 02:30",
	} {
		if m, err := parseMoment(typed, now); err == nil {
			t.Errorf("%q is read as %s", typed, m)
		}
	}
}

func TestAZoneThatCannotBeLoadedIsNotTakenForUTC(t *testing.T) {
	for tz, known := range map[string]bool{"": true, ":UTC": true, "UTC0": true, "EST5": false, "Europe/Berlinn": false} {
		if err := zoneError(tz, time.UTC); (err == nil) != known {
			t.Errorf("TZ=%s: %v", tz, err)
		}
	}
	for typed, local := range map[string]bool{"14:30": true, "today": true, "14:30 UTC": false, "14:30-05:00": false, "1h": false} {
		if m, err := parseMoment(typed, time.Now().UTC()); err != nil || m.local != local {
			t.Errorf("%s: %+v, %v", typed, m, err)
		}
	}
}
