package cost

// Each estimate is the peak of the live heap that a step adds, in bytes. The figures follow from the types that the
// step builds. The test that sends every operation its largest input checks them against a container.

const (
	// perKey is a component in a document, without its fields: itself, its page and the index.
	perKey = 220
	// perField is a field of a component that is not packed. perIndexed is its entry in a large component's index, and
	// in the copies that a change of that component makes.
	perField, perIndexed = 52, 240
	// perParsed is a field of a parsed patch, and perEntry a component of one.
	perParsed, perEntry = 60, 120
	// perViolation is a violation of the rules, with its texts.
	perViolation = 320
)

// Unpacked returns the memory of the components while they are parsed from a snapshot.
func (s Shape) Unpacked() int {
	return s.Bytes + s.lists + perKey*s.Keys + perField*s.Fields + perIndexed*s.indexed + 2*perParsed*s.widest
}

// Stored returns the memory of the components in a room.
func (s Shape) Stored() int {
	const perDelta = 2 << 10 // it may add elements that it does not write
	return s.Bytes + s.lists + perKey*s.Keys + perField*s.loose + perIndexed*s.indexed + perDelta*s.deltas
}

// Parsed returns the memory of the components as a parsed list of patches, with its copy of the text.
func (s Shape) Parsed() int {
	const perPatch, perNested, perLong, perDelta = 64, 64, 140, 96 // a long list of fields grows by copying, and has an index
	return s.Bytes + perEntry*s.Keys + perParsed*s.Fields + perLong*s.indexed + perPatch*s.patches + perNested*s.nested + perDelta*s.deltas
}

// logCopies is how many copies the write-ahead log or the archive makes of a text to store it.
const logCopies = 2

// Restore returns what a room takes to apply the components as one change, whose text it has built itself. It first has
// the parsed patches, and later their text, the frame for the clients and the copies for its storage.
func (s Shape) Restore() int { return s.Stored() + max(s.Parsed(), (2+logCopies)*s.Bytes) }

// Revert is like [Shape.Restore] for keys that the room has already, if only as tombstones.
func (s Shape) Revert() int { return s.Restore() - perKey*s.Keys }

// Write is like [Shape.Restore] for any other change. It stays parsed beside its frame, the history keeps a copy of it,
// and the answer accounts for its keys.
func (s Shape) Write() int {
	const perAnswered = 200
	return s.Stored() + max(s.Parsed(), (1+logCopies)*s.Bytes) + 2*s.Bytes + perAnswered*s.Keys
}

// Inspect returns what it takes to check the components as patches against the rules, if every field breaks them.
func (s Shape) Inspect() int { return s.Parsed() + perViolation*(s.Fields+s.Keys) }

// Repair returns what it takes to check a document against the rules, and to build the text of the repaired document.
func Repair(all, broken Shape, violations int) int {
	const perChecked, perCopied = 450, 180 // a key's place in the trees; a field of a component that is repaired
	n := perChecked * all.Keys
	if violations > 0 {
		n += perViolation*violations + perCopied*broken.Fields + broken.Bytes + broken.Stored() + 4*all.Bytes
	}
	return n
}

// Replay returns what a copy of a document takes to apply the components as one change.
func (s Shape) Replay() int { return s.Parsed() + s.Stored() }

// Touch returns what it takes to list the keys of a change, with a summary of each.
func (s Shape) Touch() int {
	const perTouched = 300
	return s.Parsed() + perTouched*s.Keys
}

// Follow returns what the planner of a revert takes to apply the components as one change, and to record it. The
// planner's document has some keys and bytes.
func (s Shape) Follow(keys, bytes int) int {
	const perTouch, perHistory, perDeletion, perWrite = 150, 900, 270, 40
	histories := perHistory*(s.Keys-s.deletions) + perDeletion*s.deletions + perWrite*s.Fields
	// The planner keeps a copy of each packed component that is touched, and an edit unpacks that too.
	copies := min(bytes/max(1, keys), maxPackedBytes) * min(2*s.Keys-s.deletions, 2*keys)
	return max(s.Replay()+perTouch*s.Keys, s.Stored()+histories+copies)
}

// Parse returns what it takes to parse a snapshot that Weft has written, whose timestamps are those of its state.
func (d Document) Parse() int {
	return max(d.State.Unpacked(), d.timestamps.Unpacked()) + d.other
}

// Create returns what a new room takes for a snapshot that Weft has written, until that is stored. It includes two later
// steps that are never refused: reading the stored snapshot back before the room leaves memory, and a deletion's tombstones.
func (d Document) Create() int {
	const perTombstone = 260
	keys, fields := max(d.State.Keys, d.timestamps.Keys), max(d.State.Fields, d.timestamps.Fields)
	stored := d.State.Stored() + perKey*(keys-d.State.Keys) + perField*(fields-d.State.Fields) + d.other
	// The stored text takes the place of the request's body, and is longer only by the timestamps that the body lacks.
	readBack := d.Parse() + d.missingTimestamps()
	return stored + max((1+logCopies)*(d.State.Bytes+d.timestamps.Bytes), perTombstone*keys, readBack)
}

// missingTimestamps returns how much longer the text gets once every field has a timestamp.
func (d Document) missingTimestamps() int {
	const perStampedKey, perStamp = 48, 16
	keys, fields := max(d.State.Keys, d.timestamps.Keys), max(d.State.Fields, d.timestamps.Fields)
	return max(0, perStampedKey*keys+perStamp*fields-d.timestamps.Bytes)
}

// Reread returns what a room takes while its snapshot is read beside it, as an archive and a cluster's export do.
// Unlike the other estimates it has no margin for long lists, since it must not exclude rooms that a node serves.
func (d Document) Reread() int {
	d.State.lists = 0
	return d.State.Stored() + d.State.Bytes + d.timestamps.Bytes + d.missingTimestamps() + d.Parse()
}

// ParseAny is like [Document.Parse] for a snapshot from anywhere.
func (d Document) ParseAny() int { return d.State.Unpacked() + d.timestamps.Unpacked() + d.other }

// Key is what a key takes that a request names, beyond its text: in the request, in the room and in the answer.
const Key = 500
