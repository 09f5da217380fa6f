package shorttext

import (
	"errors"
	"math"
	"regexp"
	"strconv"
	"strings"
	"time"
)

const day, year = 24 * time.Hour, 365 * day

// durationPart matches the units that may have spaces around them, or capitals. M is left out,
// because it may mean months.
var durationPart = regexp.MustCompile(` *((?i:ms|s|h|d|y)|m) *`)

var errNoDuration = errors.New("is not a duration, such as 500ms, 1m30s, 30d or 1y")

// ParseDuration reads a duration in Go's notation, or as whole days or years, such as 30d. More days or years than a
// Duration holds give as many as it holds. The error continues a sentence whose subject is the text.
func ParseDuration(text string) (time.Duration, error) {
	text = durationPart.ReplaceAllStringFunc(text, func(part string) string {
		return strings.ToLower(strings.ReplaceAll(part, " ", ""))
	})
	d, err := time.ParseDuration(text)
	for suffix, unit := range map[string]time.Duration{"d": day, "y": year} {
		if number, ok := strings.CutSuffix(text, suffix); ok {
			var n uint64
			n, err = strconv.ParseUint(number, 10, 32)
			d = time.Duration(min(n, uint64(math.MaxInt64/unit))) * unit
		}
	}
	if err != nil {
		return 0, errNoDuration
	}
	return d, nil
}
