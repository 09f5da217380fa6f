package settings

import (
	"net"
	"strconv"

	"github.com/weftsync/weft/internal/text/shorttext"
	"github.com/weftsync/weft/internal/text/yamlfile"
)

// imageAdminListen is the value of WEFT_ADMIN_LISTEN in the Dockerfile.
const imageAdminListen = ":9090"

// isChosen reports whether the user has set the setting, and not just the container image.
func (s *Setting) isChosen() bool {
	byImage := s.Name == "admin-listen" && s.from == s.Env() && s.text == imageAdminListen
	return s.IsSet() && !byImage
}

// defaultToOnePort changes the defaults of the addresses for --one-port.
func (o *Server) defaultToOnePort(t Table, env map[string]string) (problems []error) {
	const variable = "PORT"
	listen, admin, port := t.find("listen"), t.find("admin-listen"), trimValue(env[variable])
	_, chosen, _ := net.SplitHostPort(o.Listen)
	switch _, err := strconv.ParseUint(port, 10, 16); {
	case port == "":
	case listen.IsSet():
		if chosen != port {
			listen.warnings = append(listen.warnings, "overrides the variable PORT, so the platform may not reach weft (from "+listen.from+")")
		}
	case err != nil:
		problems = append(problems, Invalid("one-port", "the variable PORT is %q, which is not a port between 0 and 65535", shorttext.Truncate(port, maxShown)))
	default:
		o.Listen = ":" + port
		listen.text, listen.from = o.Listen, variable
	}
	// An admin address shows the metrics without a key, so it opens only if the user has asked for it.
	if !admin.isChosen() {
		o.AdminListen, admin.text, admin.from = "", "", "one-port"
	}
	return problems
}

// useOnePort applies --one-port, and checks what it needs.
func (o *Server) useOnePort(t Table, env map[string]string) []error {
	problems := o.defaultToOnePort(t, env)
	if o.APIListen != "" {
		problems = append(problems, t.find("api-listen").Invalid("cannot be set together with one-port, which serves the API at the listen address"))
	}
	if !hasEntries(o.APIKeys) {
		problems = append(problems, Invalid("one-port", "needs an API key, because everyone can reach the API: run `weft keys new`, and put the entry that it prints into WEFT_API_KEYS or --api-keys-file"))
	}
	storageChosen := o.Shared() || o.Archive.Given(t) || t.find("data-dir").IsSet() || t.find("store").IsSet()
	if !storageChosen && !o.Dev {
		problems = append(problems, Invalid("one-port", "needs a place for the rooms, because a platform empties ./data at each deploy: set WEFT_ARCHIVE_URL to a bucket or Postgres, or WEFT_DATA_DIR to a volume"))
	}
	return problems
}

// hasEntries reports whether f is a YAML list that is not empty.
func hasEntries(f *File) bool {
	if f == nil {
		return false
	}
	root, _ := yamlfile.Parse(f.Content) // the file's parser reports errors
	return root != nil && len(yamlfile.Items(root)) > 0
}
