package usertext

import (
	"regexp"
	"strings"
)

const bracketed = `\$\{[A-Za-z_][\w.]*(?::?[-?=+:][^{}]*)?\}|\$\([A-Za-z_]\w*(?: [^()]*)?\)`

var (
	placeholder = regexp.MustCompile(`^["']?(?:` + strings.Join([]string{
		bracketed,                        // shells, Compose, Kubernetes
		`\$[A-Z]+(?:_[A-Z0-9]+)*`,        // shells
		`(?i:\$env:\w+)`,                 // PowerShell
		`%[A-Z]+(?:_[A-Z0-9]+)*%`,        // cmd.exe
		`\$?\{\{-? *[\w.$][^{}]*\}\}`,    // Helm, Ansible, GitHub Actions
		`<[A-Za-z]+(?:[-_ ][A-Za-z]+)+>`, // examples in manuals
	}, "|") + `)["']?$`)
	urlWithPlaceholder = regexp.MustCompile(`^[a-z+]+://(?:.*[:@/=,])?(?:` + bracketed + `)(?:$|[:@/?&,])`)
)

// IsPlaceholder reports whether text is a reference to a variable that nothing has expanded, such as
// ${NAME}, or a URL with such a reference for one of its parts. Text that merely contains a $ is not.
func IsPlaceholder(text string) bool {
	text = strings.TrimSpace(text)
	return placeholder.MatchString(text) || urlWithPlaceholder.MatchString(text)
}
