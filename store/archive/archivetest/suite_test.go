package archivetest

import (
	"testing"

	"github.com/weftsync/weft/store/archive"
)

func TestMemory(t *testing.T) {
	Run(t, func(*testing.T) archive.Backend { return &Memory{} })
}
