package settings

import (
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"net"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/dustin/go-humanize"

	"github.com/weftsync/weft/internal/text/shorttext"
)

// A Kind parses a setting's text into a value.
type Kind struct {
	metavar  string // placeholder for the value in the help text
	isSwitch bool   // needs no value on the command line
	isList   bool   // may be a list in YAML
	isFile   bool   // the text of a YAML file
	repeats  bool   // its flag may be repeated
	plain    bool   // not a YAML string, so written without quotes
	trims    bool   // ignores whitespace and quotes around the value
	// set parses and stores a value. Its error completes the sentence "the value …" and does not
	// quote the value.
	set func(text string) error
}

// Form is how the help shows a value: a placeholder such as FILE, or choices such as text|json. It is
// empty for a switch.
func (k Kind) Form() string { return k.metavar }

// Text is any string. metavar describes it in the help text.
func Text(p *string, metavar string) Kind {
	return Kind{metavar: metavar, set: func(text string) error { *p = text; return nil }}
}

// FileContent is the text of a file, for the inline variant of a setting whose name ends in -file. It is parsed where
// that file is: see [Server.readFiles].
func FileContent(metavar string) Kind {
	return Kind{metavar: metavar, isFile: true, trims: true, set: func(string) error { return nil }}
}

// NonEmpty is a non-empty string.
func NonEmpty(p *string, metavar string) Kind {
	return Parsed(p, metavar, func(text string) (string, error) {
		if text == "" {
			return "", errors.New("must not be empty")
		}
		return text, nil
	})
}

// Repeated is a flag that may be given several times, with UTF-8 text that is not empty.
func Repeated(p *[]string, metavar string) Kind {
	k := Parsed(p, metavar, func(text string) (list []string, err error) {
		if text != "" {
			err = json.Unmarshal([]byte(text), &list)
		}
		if slices.ContainsFunc(list, func(s string) bool { return s == "" || strings.ContainsRune(s, utf8.RuneError) }) {
			err = errors.New("has a value that is empty, or is not UTF-8")
		}
		return list, err
	})
	k.repeats = true
	return k
}

// Parsed is a value produced by parse.
func Parsed[T any](p *T, metavar string, parse func(string) (T, error)) Kind {
	return Kind{metavar: metavar, set: func(text string) (err error) {
		v, err := parse(text)
		if err == nil {
			*p = v
		}
		return err
	}}
}

// trimmed is like Parsed, for values of which surrounding whitespace and quotes cannot be a part.
// Environment files leave them there.
func trimmed[T any](p *T, metavar string, parse func(string) (T, error)) Kind {
	k := Parsed(p, metavar, func(text string) (T, error) { return parse(trimValue(text)) })
	k.trims = true
	return k
}

// Trimmed is a string such as a URL or a key, of which surrounding whitespace and quotes cannot be a part.
func Trimmed(p *string, metavar string) Kind {
	return trimmed(p, metavar, func(text string) (string, error) { return text, nil })
}

// APIKey is a key for the HTTP API, or the empty string.
func APIKey(p *string) Kind {
	return trimmed(p, "KEY", func(text string) (string, error) {
		if strings.ContainsFunc(text, unicode.IsControl) {
			return "", errors.New("has several lines or a control character: give only the key, as `weft keys new` shows it")
		}
		return text, nil
	})
}

// HTTPURL is the URL of a server. An address such as 127.0.0.1:9090 or :9090 stands for its URL.
func HTTPURL(p *string) Kind {
	return trimmed(p, "URL", func(text string) (string, error) {
		switch {
		case text == "":
			return "", errors.New("must not be empty")
		case strings.Contains(text, "://"):
			return text, nil
		case text[0] == ':':
			text = "127.0.0.1" + text
		}
		if host, _, _ := strings.Cut(text, "/"); strings.HasSuffix(host, ":443") {
			return "https://" + text, nil
		}
		return "http://" + text, nil
	})
}

// Address is a listen address.
func Address(p *string) Kind {
	return trimmed(p, "HOST:PORT", func(text string) (string, error) {
		_, port, err := net.SplitHostPort(text)
		if err != nil {
			return "", errors.New("is not an address, such as :8080 or 127.0.0.1:8080")
		}
		if _, err := strconv.ParseUint(port, 10, 16); err != nil {
			return "", errors.New("has no port between 0 and 65535")
		}
		return text, nil
	})
}

// AddressOrNone is a listen address or the empty string.
func AddressOrNone(p *string) Kind { return orNone(p, Address(p)) }

// orNone makes a kind accept an empty text, which sets *p to its zero value.
func orNone[T any](p *T, k Kind) Kind {
	set := k.set
	k.set = func(text string) error {
		if trimValue(text) == "" {
			var zero T
			*p = zero
			return nil
		}
		return set(text)
	}
	return k
}

// Choice is one of the given strings, which are in lower case, in any case.
func Choice(p *string, choices ...string) Kind {
	return trimmed(p, strings.Join(choices, "|"), func(text string) (string, error) {
		if text = strings.ToLower(text); text == "warning" { // as most other programs call this level
			text = "warn"
		}
		if !slices.Contains(choices, text) {
			return "", fmt.Errorf("is not one of %s", strings.Join(choices, ", "))
		}
		return text, nil
	})
}

// Switch is true when its flag stands alone: --dev.
func Switch(p *bool) Kind {
	k := trimmed(p, "", func(text string) (bool, error) {
		switch strings.ToLower(text) {
		case "true", "t", "1", "yes", "on":
			return true, nil
		case "false", "f", "0", "no", "off":
			return false, nil
		}
		return false, errors.New("is not true or false")
	})
	k.isSwitch, k.plain = true, true
	return k
}

// Duration is a duration no shorter than minimum, in Go's notation or as whole days, such as 30d.
func Duration(p *time.Duration, minimum time.Duration) Kind { return duration(p, minimum, maxDuration) }

// Retention is a [Duration] that may be 0, or many years.
func Retention(p *time.Duration) Kind { return duration(p, 0, 100*year) }

const year = 365 * 24 * time.Hour

func duration(p *time.Duration, minimum, maximum time.Duration) Kind {
	return trimmed(p, "DURATION", func(text string) (time.Duration, error) {
		v, err := shorttext.ParseDuration(text)
		if err != nil {
			return 0, err
		}
		if v < minimum || v > maximum {
			return 0, fmt.Errorf("is not between %s and %s", shorttext.Duration(minimum), shorttext.Duration(maximum))
		}
		return v, nil
	})
}

// minDuration is the minimum for durations where zero makes no sense.
const minDuration = time.Millisecond

// maxDuration limits every duration but a retention. Longer ones are typos and would overflow when added.
const maxDuration = 10_000 * time.Hour

// Size is a number of bytes, at least minimum.
func Size(p *int, minimum int) Kind {
	return sizeUpTo(p, minimum, math.MaxInt/2, "what this machine can address")
}

// storedSize is a Size that need not fit into memory.
func storedSize(p *int64, minimum int, maximum uint64) Kind {
	return sizeUpTo(p, minimum, maximum, humanize.IBytes(maximum))
}

func sizeUpTo[N int | int64](p *N, minimum int, maximum uint64, maximumText string) Kind {
	return trimmed(p, "BYTES", func(text string) (N, error) {
		v, err := humanize.ParseBytes(text)
		if err != nil || strings.Contains(text, ",") { // the library drops commas: 1,5MB would be 15 MB
			return 0, errors.New("is not a number of bytes, such as 8388608, 8MiB or 32MB")
		}
		if v < uint64(minimum) || v > maximum {
			return 0, fmt.Errorf("is not between %s and %s", shortSize(minimum), maximumText)
		}
		return N(v), nil
	})
}

// SizeOrNone is a Size, or 0 if the text is empty.
func SizeOrNone(p *int, minimum int) Kind { return orNone(p, Size(p, minimum)) }

// shortSize formats n as a user would write it, such as 8MiB.
func shortSize(n int) string {
	return strings.NewReplacer(" ", "", ".0", "").Replace(humanize.IBytes(uint64(n)))
}

// Count is a whole number, at least minimum.
func Count(p *int, minimum int) Kind {
	k := trimmed(p, "N", func(text string) (int, error) {
		v, err := strconv.ParseInt(text, 10, 0)
		if err != nil {
			return 0, errors.New("is not a whole number")
		}
		if v < int64(minimum) || v > math.MaxInt32 {
			return 0, fmt.Errorf("is not between %d and %d", minimum, math.MaxInt32)
		}
		return int(v), nil
	})
	k.plain = true
	return k
}

// Number is a number above 0.
func Number(p *float64) Kind {
	return trimmed(p, "NUMBER", func(text string) (float64, error) {
		v, err := strconv.ParseFloat(text, 64)
		if err != nil || v <= 0 || math.IsInf(v, 0) || math.IsNaN(v) {
			return 0, errors.New("is not a number above 0")
		}
		return v, nil
	})
}

// JSON is a JSON value, nil if there is none.
func JSON(p *json.RawMessage) Kind {
	return Parsed(p, "JSON", func(text string) (json.RawMessage, error) {
		if text == "" {
			return nil, nil
		}
		if !json.Valid([]byte(text)) {
			return nil, errors.New("is not JSON")
		}
		return json.RawMessage(text), nil
	})
}

// List is a list of words, separated by commas, semicolons or line ends, or written as in JSON.
// Whitespace and quotes around an item, and empty items, are ignored.
func List(p *[]string, metavar string) Kind {
	k := trimmed(p, metavar, func(text string) (items []string, _ error) {
		var inJSON []string
		if strings.HasPrefix(text, "[") && json.Unmarshal([]byte(text), &inJSON) == nil {
			text = strings.Join(inJSON, ",")
		}
		for item := range strings.FieldsFuncSeq(text, func(r rune) bool { return r == ',' || r == ';' || r == '\n' }) {
			if item = trimValue(item); item != "" {
				items = append(items, item)
			}
		}
		return items, nil
	})
	k.isList = true
	return k
}

// Patterns is a comma-separated list whose items may have any other character. Whitespace around
// them and empty items are ignored.
func Patterns(p *[]string, metavar string) Kind {
	return Parsed(p, metavar, func(text string) (items []string, _ error) {
		for item := range strings.SplitSeq(text, ",") {
			if item = strings.TrimSpace(item); item != "" {
				items = append(items, item)
			}
		}
		return items, nil
	})
}
