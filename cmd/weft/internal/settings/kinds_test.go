package settings

import (
	"fmt"
	"testing"
	"time"
)

func typed[T any](t *testing.T, kind func(*T) Kind, values map[string]string) {
	t.Helper()
	for text, want := range values {
		var v T
		got := "refused"
		if kind(&v).set(text) == nil {
			got = fmt.Sprint(v)
		}
		if got != want {
			t.Errorf("%q gives %s, want %s", text, got, want)
		}
	}
}

func TestValuesAsPeopleTypeThem(t *testing.T) {
	typed(t, Switch, map[string]string{"Yes": "true", "OFF": "false", "\"true\"\r": "true", "maybe": "refused"})
	typed(t, Address, map[string]string{" ':80' ": ":80"})
	typed(t, func(p *string) Kind { return Choice(p, "info", "warn") }, map[string]string{"INFO": "info", "Warning": "warn"})
	typed(t, func(p *time.Duration) Kind { return Duration(p, 0) }, map[string]string{
		"2 s": "2s", "1H 30m": "1h30m0s", "500MS": "500ms", "2D": "48h0m0s", "1M": "refused", "1 2s": "refused", "5": "refused",
	})
	typed(t, Retention, map[string]string{
		"0": "0s", "3y": "26280h0m0s", "3 Y": "26280h0m0s", "1000d": "24000h0m0s", "20000h": "20000h0m0s", "100y": "876000h0m0s",
		"101y": "refused", "585y": "refused", "213504d": "refused", "-1y": "refused", "y": "refused",
	})
	typed(t, func(p *int) Kind { return Count(p, 0) }, map[string]string{"10\r": "10", "1,000": "refused"})
	typed(t, func(p *[]string) Kind { return List(p, "") }, map[string]string{
		"a, b;c,,\nd": "[a b c d]", `["a", "b"]`: "[a b]", `"a,b"`: "[a b]", `"a","b"`: "[a b]", "[::1]:1,[::2]:1": "[[::1]:1 [::2]:1]",
	})
	typed(t, HTTPURL, map[string]string{
		"127.0.0.1:9090": "http://127.0.0.1:9090", ":9090": "http://127.0.0.1:9090", "[::1]:9090/": "http://[::1]:9090/",
		"a.example:443/weft": "https://a.example:443/weft", "HTTPS://a.example\r": "HTTPS://a.example", " ": "refused",
	})
}

func TestPEMMustBeTextThroughout(t *testing.T) {
	const block = "-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n"
	if got, err := decode([]byte("Autorité\n" + block)); err != nil || string(got) != "Autorité\n"+block {
		t.Errorf("%q, %v", got, err)
	}
	if got, err := decode([]byte("Autorit\xe9\n" + block)); err == nil {
		t.Errorf("Latin-1 became %q", got)
	}
}
