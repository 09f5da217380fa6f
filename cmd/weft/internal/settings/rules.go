package settings

import (
	"os"
	"path/filepath"

	"go.yaml.in/yaml/v3"

	"github.com/weftsync/weft/internal/storage/osfile"
	"github.com/weftsync/weft/internal/text/yamlfile"
	"github.com/weftsync/weft/room"
	"github.com/weftsync/weft/room/rulesfile"
)

func (o *Server) readRules(content []byte) (err error) {
	o.RulesSchema = o.ReadRulesSchema(content) // first, so that a change in between is noticed later
	o.Rooms.Rules, err = o.ParseRules(content)
	o.Cluster.Rules = o.Rooms.Rules
	return err
}

// ParseRules parses the content of [Server.RulesFile]. Without a file, the path of a schema is relative to
// the working directory. It renews the setting's warnings.
func (o *Server) ParseRules(content []byte) (*room.Rules, error) {
	parsed, err := rulesfile.Parse(content, filepath.Dir(o.files.rules))
	o.warnOfRules(parsed)
	return parsed, err
}

// warnOfRules attaches the rules' warnings to their setting, once that is known.
func (o *Server) warnOfRules(parsed *room.Rules) {
	if f := o.RulesFile; f != nil {
		f.Setting.warnings = parsed.Warnings()
	}
}

// ReadRulesSchema returns the file that rules name as their schema, to tell when it changes. It returns
// nil if there is none to be read, which [Server.ParseRules] explains.
func (o *Server) ReadRulesSchema(content []byte) (schema []byte) {
	const maximum = 16 << 20 // more than a schema may have
	root, _ := yamlfile.Parse(content)
	if root == nil || root.Kind != yaml.MappingNode {
		return nil
	}
	for _, f := range yamlfile.Fields(root) {
		path, _ := yamlfile.Text(f.Value)
		if f.Name != "schema" || path == "" {
			continue
		}
		if !filepath.IsAbs(path) {
			path = filepath.Join(filepath.Dir(o.files.rules), path)
		}
		if info, err := os.Stat(path); err == nil && info.Mode().IsRegular() {
			schema, _ = osfile.ReadLimited(path, maximum)
		}
	}
	return schema
}
