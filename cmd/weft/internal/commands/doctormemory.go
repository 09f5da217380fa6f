package commands

// A node without memory stays ready. In a cluster, the pages that it refuses may be on other nodes, so its own list of
// refusals need not show them.
const (
	memoryFullLine = "weft_memory_full 1"
	memoryFullNote = "the node has no memory left for more rooms, so their clients are refused: add nodes, or give it more memory and raise --memory-limit"
)
