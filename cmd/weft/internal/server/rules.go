package server

import (
	"context"

	"github.com/weftsync/weft/cmd/weft/internal/settings"
)

// addRules replaces the rules whenever their file or its schema changes. Rules that are in the settings
// themselves stay as they are.
func (r *rotation) addRules(o *settings.Server) {
	if o.RulesFile == nil || o.RulesFile.Path == "" {
		return
	}
	use := func(_ context.Context, content []byte) error {
		next, err := o.ParseRules(content)
		if err == nil {
			o.Rooms.Rules.Replace(next)
		}
		return err
	}
	r.files = append(r.files, &watchedFile{File: o.RulesFile, use: use, rules: true, named: o.ReadRulesSchema, namedText: o.RulesSchema})
}
