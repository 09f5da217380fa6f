package settings

import (
	"fmt"
	"strings"

	"github.com/agnivade/levenshtein"
)

// Suggest returns ", did you mean x?" for the name in known closest to text, or "" if none is
// close. All names start with prefix.
func Suggest(prefix, text string, known []string) string {
	text = strings.TrimPrefix(text, prefix)
	if len(text) > maxSuggested {
		return ""
	}
	best, nearest := (len(text)+2)/3+1, ""
	for _, k := range known {
		if d := levenshtein.ComputeDistance(text, strings.TrimPrefix(k, prefix)); d < best {
			best, nearest = d, k
		}
	}
	if nearest == "" {
		return ""
	}
	return fmt.Sprintf(", did you mean %s?", nearest)
}

// maxSuggested limits the input length in bytes, to bound the work. No name is that long.
const maxSuggested = 100
