package cluster

import (
	"reflect"
	"strings"
	"testing"

	"github.com/redis/go-redis/v9"

	"github.com/weftsync/weft/cluster/internal/redishealth"
)

func TestParseRedisURL(t *testing.T) {
	tls := func(o redis.UniversalOptions) redis.UniversalOptions { o.ClientName = "TLS"; return o }
	cases := map[string]redis.UniversalOptions{
		"redis://localhost":                         {Addrs: []string{"localhost:6379"}},
		"redis://localhost:1/":                      {Addrs: []string{"localhost:1"}},
		"redis://h_1.example-a.com:6380/3":          {Addrs: []string{"h_1.example-a.com:6380"}, DB: 3},
		"redis://:hunter2@h":                        {Addrs: []string{"h:6379"}, Password: secretPassword},
		"redis://ada:hunter2@h/1":                   {Addrs: []string{"h:6379"}, Username: "ada", Password: secretPassword, DB: 1},
		"valkey://h/2":                              {Addrs: []string{"h:6379"}, DB: 2},
		"Valkeys://h":                               tls(redis.UniversalOptions{Addrs: []string{"h:6379"}}),
		"redis://@h":                                {Addrs: []string{"h:6379"}},
		"redis://a%3Ab:%2Fp%40s%3As%23%25%3F%2C@h":  {Addrs: []string{"h:6379"}, Username: "a:b", Password: "/p@s:s#%?,"},
		"redis://:p,q:r@s@h":                        {Addrs: []string{"h:6379"}, Password: "p,q:r@s"},
		"redis://[::1]:7/2":                         {Addrs: []string{"[::1]:7"}, DB: 2},
		"redis://[fe80::1%eth0]":                    {Addrs: []string{"[fe80::1%eth0]:6379"}},
		"rediss://:hunter2@h":                       tls(redis.UniversalOptions{Addrs: []string{"h:6379"}, Password: secretPassword}),
		"redis://a,b:2,[::1],[::2]:3":               {Addrs: []string{"a:6379", "b:2", "[::1]:6379", "[::2]:3"}, IsClusterMode: true},
		"redis://:hunter2@a,b/0":                    {Addrs: []string{"a:6379", "b:6379"}, Password: secretPassword, IsClusterMode: true},
		"redis://a?cluster=true":                    {Addrs: []string{"a:6379"}, IsClusterMode: true},
		"redis://a/2?cluster=false":                 {Addrs: []string{"a:6379"}, DB: 2},
		"rediss://a/?cluster=true":                  tls(redis.UniversalOptions{Addrs: []string{"a:6379"}, IsClusterMode: true}),
		"redis+sentinel://s/main":                   {Addrs: []string{"s:26379"}, MasterName: "main"},
		"redis+sentinel://u:hunter2@s,t:1/my%20m/4": {Addrs: []string{"s:26379", "t:1"}, MasterName: "my m", DB: 4, Username: "u", Password: secretPassword},
		"rediss+sentinel://s/m?sentinel_username=x&sentinel_password=hunter2": tls(redis.UniversalOptions{
			Addrs: []string{"s:26379"}, MasterName: "m", SentinelUsername: "x", SentinelPassword: secretPassword}),
		"unix:///run/redis.sock":                          {Addrs: []string{"/run/redis.sock"}},
		"unix://u:hunter2@/run/a%20b/redis.sock?db=5":     {Addrs: []string{"/run/a b/redis.sock"}, Username: "u", Password: secretPassword, DB: 5},
		"rediss://a,b?server_name=redis.example&cluster=": tls(redis.UniversalOptions{Addrs: []string{"a:6379", "b:6379"}, IsClusterMode: true}),
	}
	for text, want := range cases {
		got, err := ParseRedisURL(text)
		if err != nil {
			t.Errorf("%s: %v", text, err)
			continue
		}
		encrypted := want.ClientName == "TLS"
		want.ClientName = ""
		if (got.TLSConfig != nil) != encrypted {
			t.Errorf("%s: TLS %v", text, got.TLSConfig)
		}
		if encrypted && (got.TLSConfig.ServerName == "redis.example") != strings.Contains(text, "server_name") {
			t.Errorf("%s: server name %q", text, got.TLSConfig.ServerName)
		}
		got.TLSConfig = nil
		if !reflect.DeepEqual(*got, want) {
			t.Errorf("%s:\ngot  %+v\nwant %+v", text, *got, want)
		}
	}
}

func TestParseRedisURLRefuses(t *testing.T) {
	for text, want := range map[string]string{
		"":                                    "is not a URL",
		"localhost:6379":                      "is not a URL",
		"redis:localhost":                     "is not a URL",
		"http://:hunter2@h":                   "redis://",
		"redix://:hunter2@h":                  "redis://",
		"redis://":                            "invalid host",
		"redis:///0":                          "invalid host",
		"redis://:hunter2@":                   "invalid host",
		"redis://:6379":                       "invalid host",
		"redis://a,,b":                        "address 2",
		"redis://a, b":                        "a space",
		"redis://a\tb":                        "a space",
		"redis://a\nb":                        "a space",
		"redis://h:0":                         "port",
		"redis://h:65536":                     "port",
		"redis://h:http":                      "port",
		"redis://h:":                          "port",
		"redis://::1":                         "invalid host",
		"redis://[::1":                        "invalid host",
		"redis://h/one":                       "database",
		"redis://h/-1":                        "database",
		"redis://h/0/1":                       "database",
		"redis://a,b/1":                       "Redis Cluster",
		"redis://a/1?cluster=true":            "Redis Cluster",
		"redis://a,b?cluster=false":           "redis+sentinel://",
		"redis://a?cluster=yes":               "neither true nor false",
		"redis://a?cluster=true&cluster=true": "twice",
		"redis://a?db=1":                      "option",
		"redis://a?server_name=b":             "option",
		"redis://a?%zz":                       "percent-encoded",
		"redis://hunter2@h":                   "without a password",
		"redis://hunter2:@h":                  "without a password",
		"redis://a:hunter2%@h":                "%25",
		"redis://a:hunter2/x@h":               "percent-encode",
		"redis://a:hunter2?x@h":               "percent-encode",
		"redis://a:hunter2#x@h":               "percent-encode",
		"redis://h#hunter2":                   "percent-encode",
		"redis://h?hunter2":                   "option",
		"redis://a:hunter2/x":                 "port",
		"redis://:hunter2@a,redis://b":        "scheme twice",
		"redis://a:hunter2@b:c":               "port",
		"redis+sentinel://s":                  "Sentinel master name",
		"redis+sentinel://s/":                 "Sentinel master name",
		"redis+sentinel://s//1":               "Sentinel master name",
		"redis+sentinel://s/%":                "Sentinel master name",
		"redis+sentinel:///m":                 "invalid host",
		"redis+sentinel://s/m/x":              "database",
		"redis+sentinel://s/m?cluster=true":   "option",
		"unix://":                             "socket",
		"unix://run/redis.sock":               "socket",
		"unix:///a%":                          "percent-encoding",
		"unix:///a?db=x":                      "database",
		"redis://" + strings.Repeat("a", 254): "invalid host",
	} {
		o, err := ParseRedisURL(text)
		if err == nil {
			t.Errorf("%q was accepted: %+v", text, o)
			continue
		}
		if got := err.Error(); !strings.Contains(got, want) || strings.Contains(got, secretPassword) || strings.Contains(got, "\n") {
			t.Errorf("%q: %s, want %q in it and no password", text, got, want)
		}
	}
}

func FuzzParseRedisURL(f *testing.F) {
	for _, text := range []string{"redis://u:p@h:1,[::1]/0?cluster=true", "rediss+sentinel://s/m/1?sentinel_password=p", "unix://u:p@/a?db=1", "redis://:%"} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		o, err := ParseRedisURL(text)
		if (o == nil) != (err != nil) {
			t.Fatalf("%v, %v", o, err)
		}
		if err == nil && len(o.Addrs) == 0 {
			t.Fatal("no address")
		}
	})
}

const secretPassword = "hunter2"

func TestDescribe(t *testing.T) {
	for text, want := range map[string]string{
		"redis://u:hunter2@a,b":            "a:6379, b:6379",
		"redis+sentinel://u:hunter2@a,b/m": "m via the Sentinels a:26379, b:26379",
		"unix://u:hunter2@/run/a":          "/run/a",
	} {
		o, err := ParseRedisURL(text)
		if err != nil {
			t.Fatal(err)
		}
		if got := redishealth.Describe(o); got != want {
			t.Errorf("%s: %q, want %q", text, got, want)
		}
	}
}
