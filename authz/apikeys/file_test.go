package apikeys

import (
	"strings"
	"testing"
	"time"
)

func TestExpiryAsProgramsPrintIt(t *testing.T) {
	expiry := func(text string) (time.Time, error) {
		keys, err := parse([]byte("- id: a\n  sha256: " + strings.Repeat("ab", 32) + "\n  scopes: [admin]\n  expires: " + text))
		if err != nil {
			return time.Time{}, err
		}
		return keys[0].expires, nil
	}
	noon := time.Date(2099, 3, 4, 12, 0, 0, 0, time.UTC)
	for _, text := range []string{
		"2099-03-04T12:00:00Z", "2099-03-04t12:00:00z", "2099-3-4 12:0:0", "2099-03-04T12:00:00", "2099-03-04T12:00Z", "2099-03-04 12:00",
		"2099-03-04 12:00:00+00:00", "2099-03-04 12:00:00Z", "2099-03-04T12:00:00+0000", "2099-03-04 13:00:00.000+01", "2099-03-04 12:00:00 UTC",
		"2099-03-04 07:00:00.000000000 -05:00", "'2099-03-04 17:30:00 +0530 IST'", "2099-03-04T13:00:00,000+01:00", "2099-03-04T13:00+01:00[Europe/Paris]",
	} {
		if got, err := expiry(text); err != nil || !got.Equal(noon) {
			t.Errorf("%s: %v, %v", text, got, err)
		}
	}
	if got, err := expiry("2099-03-04"); err != nil || !got.Equal(noon.Add(-12*time.Hour)) {
		t.Errorf("a date: %v, %v", got, err)
	}
	for _, text := range []string{"2099-02-30", "03-04-2099", "2099-03-04 12:00:00 CST", "2099-03-04 25:00", "4076308800"} {
		if got, err := expiry(text); err == nil {
			t.Errorf("%s is taken for %v", text, got)
		}
	}
}
