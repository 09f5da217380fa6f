package settings

import (
	"errors"
	"strconv"
	"strings"
	"testing"
)

func TestFilesAreOnWhereTheyHaveAPlace(t *testing.T) {
	for args, want := range map[string]bool{
		"": true, "--store memory": true, "--files=false": false,
		"--redis-url redis://h": false, "--redis-url redis://h --archive-url ./archive": true,
	} {
		o := new(Server)
		table := o.Table()
		err := errors.Join(o.Read(table, Sources{Args: strings.Fields(args), Env: map[string]string{"WEFT_AUTH_JWT_SECRET": strings.Repeat("s3", 16)}})...)
		if shown := o.Values(table)["files"].Value; err != nil || o.Files.On != want || shown != strconv.FormatBool(want) {
			t.Errorf("%q: on %v, shown as %s, error %v", args, o.Files.On, shown, err)
		}
	}
}
