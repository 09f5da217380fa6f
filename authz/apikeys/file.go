package apikeys

import (
	"cmp"
	"encoding/hex"
	"errors"
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"
	"time"

	"go.yaml.in/yaml/v3"

	"github.com/weftsync/weft/internal/text/yamlfile"
)

// parse reads the list of keys. Errors identify an entry by line and key id instead of quoting it,
// because the file may contain a secret by mistake.
func parse(file []byte) ([]key, error) {
	root, err := yamlfile.Parse(file, fields...)
	switch {
	case err != nil:
		return nil, err
	case root == nil:
		return nil, errors.New("is empty: it must be a YAML list of keys, or [] for none")
	case root.Kind != yaml.SequenceNode:
		return nil, fmt.Errorf("line %d: this is not a YAML list of keys, such as [{id: ops, sha256: …, scopes: [rooms:read]}]; `weft keys new` prints an entry", root.Line)
	}
	keys := make([]key, 0, len(root.Content))
	for n, entry := range yamlfile.Items(root) {
		k := key{all: true}
		line, err := yamlfile.Each(entry, fields[:3], k.parseField)
		for _, other := range keys {
			switch {
			case err != nil:
			case other.id == k.id:
				err = errors.New("another key has this id")
			case other.hash == k.hash:
				err = fmt.Errorf("%s has the same sha256", other.id)
			}
		}
		if err != nil {
			name := fmt.Sprintf("key %d", n+1)
			if k.id != "" {
				name += fmt.Sprintf(" (%.50s)", k.id)
			}
			return nil, fmt.Errorf("line %d: %s: %w", line, name, err)
		}
		keys = append(keys, k)
	}
	return keys, nil
}

// fields are those of an entry. The first three are required.
var fields = []string{"id", "sha256", "scopes", "rooms", "expires"}

// parseField parses one field of an entry.
func (k *key) parseField(f yamlfile.Field) error {
	text, _ := yamlfile.Text(f.Value)
	texts, isList := yamlfile.Texts(f.Value)
	switch f.Name {
	case "id":
		if k.id = text; k.id == "" {
			return errors.New("id is not a string")
		}
	case "sha256":
		hash, err := hex.DecodeString(strings.TrimSpace(text))
		if err != nil || len(hash) != len(k.hash) {
			return errors.New("sha256 is not 64 hexadecimal digits, as `weft keys new` prints them")
		}
		copy(k.hash[:], hash)
	case "scopes":
		if k.scopes = texts; len(k.scopes) == 0 {
			return errors.New("scopes must be a non-empty list")
		}
		for _, s := range k.scopes {
			if !slices.Contains(Scopes, s) {
				return fmt.Errorf("unknown scope %.50q; the scopes are %s", s, strings.Join(Scopes, ", "))
			}
		}
	case "rooms":
		if k.all, k.rooms = false, texts; !isList || slices.Contains(texts, "") {
			return errors.New("rooms is not a list; leave it out if the key is for every room")
		}
		for _, glob := range k.rooms {
			if _, err := path.Match(glob, ""); err != nil {
				return fmt.Errorf("%.50q is not a pattern such as team-*", glob)
			}
		}
	case "expires":
		if k.expires = parseTime(text); k.expires.IsZero() {
			return errors.New("expires is not a date or a time, such as 2027-01-31 or 2027-01-31T12:00:00Z")
		}
	default:
		return yamlfile.Unknown(f, fields)
	}
	return nil
}

// timeParts matches a date, a time of day and a zone as languages, databases and YAML libraries print them. Go adds the
// zone's name to its offset, and Java its region.
var timeParts = regexp.MustCompile(`^([\d-]+)(?:[T\s]+([\d:.,]+)\s*(?:Z|UTC|GMT)?(?:([+-][\d:]+)(?: \S+)?)?(?:\[\S+])?)?$`)

// parseTime returns the zero time if text is not a time. Without a zone, it is in UTC.
func parseTime(text string) time.Time {
	parts := timeParts.FindStringSubmatch(strings.ToUpper(strings.TrimSpace(text)))
	if parts == nil {
		return time.Time{}
	}
	text = strings.Join([]string{parts[1], cmp.Or(parts[2], "00:00"), cmp.Or(parts[3], "+00")}, " ")
	for _, clock := range []string{"15:4:5", "15:4"} {
		for _, offset := range []string{"-07:00", "-0700", "-07"} {
			if t, err := time.Parse("2006-1-2 "+clock+" "+offset, text); err == nil {
				return t
			}
		}
	}
	return time.Time{}
}
