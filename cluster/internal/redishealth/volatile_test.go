package redishealth

import (
	"errors"
	"testing"
)

func TestOnlyAPositiveReportMakesARedisVolatile(t *testing.T) {
	for name, c := range map[string]struct {
		aof, replicas string
		config        error
		want          bool
	}{
		"default settings":   {"0", "0", nil, true},
		"CONFIG is denied":   {"0", "0", errors.New("NOPERM"), true},
		"append-only file":   {"1", "0", nil, false},
		"a replica":          {"0", "1", nil, false},
		"a managed service":  {"0", "0", ErrNoSetting, false},
		"hidden persistence": {"", "0", nil, false},
		"hidden replicas":    {"0", "", nil, false},
	} {
		info := map[string]string{"aof_enabled": c.aof, "connected_slaves": c.replicas}
		if got := isVolatile(info, func(string) (string, error) { return "no", c.config }); got != c.want {
			t.Errorf("%s: got %t", name, got)
		}
	}
}
