package driver

import "strings"

// Effect is what users notice of a problem. It names no room, node or address, so every caller of the API may read it.
type Effect struct {
	Text string
	// Critical is set if users cannot work, or may lose work.
	Critical bool
}

// The effects of problems.
var (
	NotSaved      = Effect{"Edits are not being saved", true}
	SomeNotSaved  = Effect{"Edits in some rooms are not being saved", true}
	RoomsClosed   = Effect{"Some rooms cannot be opened", true}
	OnlyOpenRooms = Effect{"Only the rooms in use work: other rooms cannot be opened or created", true}
	NoUploads     = Effect{"Images and other files cannot be uploaded", true}
	PeopleRefused = Effect{"Some people cannot connect", true}
	WorkLost      = Effect{"Saved work may be missing, and deleted rooms may be back", true}

	WorkAtRisk     = Effect{Text: "Saved work is at risk"}
	RoomsPaused    = Effect{Text: "Some rooms are paused"}
	BackendRefused = Effect{Text: "The backend may fail to create or fill rooms"}
	Slow           = Effect{Text: "Rooms respond slowly"}
	ArchiveBehind  = Effect{Text: "The history and the archive may lack the latest edits"}
	Interrupted    = Effect{Text: "Some people may have been interrupted"}
	FewerNodes     = Effect{Text: "Not every node takes new people"}
	Unnoticed      = Effect{Text: "Users notice nothing yet, but something needs attention"}
)

// Finding is a problem that an operator should know of. A cluster's nodes exchange it as JSON, so the fields keep their names.
type Finding struct {
	Effect Effect
	Cause  string
	Advice []string // the steps to take
	Nodes  []string // the names of a cluster's nodes that report it, if it is their own observation
}

// FindingOf reads a line that has the cause before its first ": ", and the advice after it.
func FindingOf(effect Effect, line string) Finding {
	cause, advice, found := strings.Cut(line, ": ")
	if !found {
		return Finding{Effect: effect, Cause: line}
	}
	return Finding{Effect: effect, Cause: cause, Advice: []string{advice}}
}
