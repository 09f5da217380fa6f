package rulesfile

import (
	"regexp"
	"slices"
	"strings"

	"github.com/weftsync/weft/internal/text/yamlfile"
)

// inert has the standard elements that an application may add. None of them runs or loads anything, takes input, or
// makes a browser read tags as text.
var inert = strings.Fields(`abbr address article aside bdi bdo big caption center cite col colgroup data dd details dfn dl dt figcaption figure
	footer header kbd label q rp rt ruby samp section small strike summary table tbody td tfoot th thead time tr tt var wbr
	math mi mn mo ms mtext annotation semantics mrow mfrac msqrt mroot msub msup msubsup munder mover munderover
	mtable mtr mtd mspace mstyle mpadded mphantom`)

var ownName = regexp.MustCompile(`^[a-z][a-z0-9]*(?:[-_][a-z0-9]+)*$`)

// allowHTML reads the elements and attributes that an application adds to the cleaner's.
func (r *reader) allowHTML(f yamlfile.Field) error {
	c := newCleaner()
	for _, item := range items(f.Value) {
		name, _ := yamlfile.Text(item)
		bracketed := strings.HasPrefix(name, "<") && strings.HasSuffix(name, ">")
		if bracketed {
			name = name[1 : len(name)-1]
		}
		switch name = strings.ToLower(name); {
		case name == "data-*" && !bracketed:
			c.policy.AllowDataAttributes()
		case !ownName.MatchString(name):
			return errorAt(item.Line, "allowHtml must be a list of elements and data- attributes, as in [my-formula, data-id]")
		case !bracketed && (name == "class" || strings.HasPrefix(name, "data-")):
			c.policy.AllowAttrs(name).Globally()
		case slices.Contains(formatting, name):
		case slices.Contains(inert, name), !isStandard(name) && !strings.HasPrefix(name, "aria-") && (!strings.HasPrefix(name, "on") || strings.Contains(name, "-")):
			if !bracketed && !strings.Contains(name, "-") && !slices.Contains(inert, name) {
				r.warn(item.Line, "allowHtml: %[1]s is taken as an element; if it is an attribute, rename it to data-%[1]s in your app and here, or else write <%[1]s>", name)
			}
			c.policy.AllowNoAttrs().OnElements(name)
			c.own = append(c.own, name)
		default:
			return errorAt(item.Line, "allowHtml cannot allow %.50q: list only data- attributes, class, and elements that run and load nothing, such as table or my-formula", name)
		}
	}
	r.CleanHTML = c.clean
	return nil
}
