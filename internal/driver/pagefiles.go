package driver

import (
	"context"
	"io"

	"github.com/weftsync/weft/internal/engine"
	"github.com/weftsync/weft/internal/storage/filestore"
)

// Page is a client that an authorizer has admitted to a room's files.
type Page struct {
	Room  string
	ID    string
	Grant engine.Grant
	// Address stands for the user in the limit on uploads if the grant names no subject.
	Address string
}

// PageFiles is a page's access to its room's files. The page may read them if it could join the room now, and upload if
// it could then edit.
type PageFiles interface {
	Open(ctx context.Context, id string) (io.ReadCloser, filestore.Info, error)
	Put(ctx context.Context, id string, body io.Reader, size int64) (_ filestore.Info, created bool, err error)
	// CanPut returns the refusal that an upload of this size would get now. A browser sees the answer to an upload only
	// after it has sent all bytes, so it asks first.
	CanPut(ctx context.Context, id string, size int64) error
}

// ServesPages is embedded in a files.Service. It adds nothing to the public API.
type ServesPages func(Page) PageFiles

func (f ServesPages) filesOf(p Page) PageFiles { return f(p) }

// FilesOf returns a page's access to the files of a files.Service. It does no I/O.
func FilesOf(service interface{ filesOf(Page) PageFiles }, p Page) PageFiles {
	return service.filesOf(p)
}
