package budget

const (
	// SmallRoom is the largest stored size, in bytes, of a room that is loaded without queuing behind large rooms. Like
	// any room, it is refused if there is no memory for it.
	SmallRoom = 1 << 20
	// perStored is the maximum memory used per stored byte, reached by documents with many small components.
	perStored = 4
)

// IsLarge reports whether some work takes more memory than any small room.
func IsLarge(bytes int) bool { return bytes > perStored*SmallRoom }

// LoadedSize returns the maximum memory that a room of the given stored size takes once it is loaded.
func LoadedSize(stored, maxDocument int) int { return min(perStored*stored, maxDocument) }
