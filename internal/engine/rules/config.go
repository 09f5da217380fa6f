package rules

// Config is the content of a rules file, with its preset and its schema.
type Config struct {
	Logged
	Schema        map[string]Component // by name
	RoleOrder     []string             // the names of the roles, as the file lists them
	RefuseUnknown bool                 // a component or a field that the schema lacks is a violation
	OldestBuild   int                  // the lowest build number with which a page may join
	HTML          []Field              // strings that a page shows as HTML
	URLs          []Field              // strings that a page opens or loads
	Identity      []Claimed            // fields of presence that come from the session's token
	Warnings      []string             // see [Rules.Warnings]

	// Ties has pairs of fields of one entity that make sense only together. A revert takes back both or neither.
	Ties [][2]Field

	// When a shape moves, the editor recomputes the arrows that are attached to it. These lists tell such automatic
	// changes from those that a user has made.
	Manual     []Field // only users change them
	ManualLast []Field // lists of which only users change the last element
	Rotations  []Field // manual fields that count as moving an entity
	Anchors    []Field // other manual fields that decide where an arrow is attached

	// CleanHTML returns text without what could run in a page. If there is nothing of the kind, it returns
	// text itself. It is required if HTML is set.
	CleanHTML func(text string) string
}
