package archive

import (
	"context"
	"errors"
	"hash/crc32"
	"io"

	"golang.org/x/sync/errgroup"

	"github.com/weftsync/weft/room"
)

// errMissing means that an object is gone. That is damage unless the head has changed meanwhile.
var errMissing = errors.New("the room's head names it, but it does not exist")

// upload stores content under a new name.
func (a *Archive) upload(ctx context.Context, id string, content io.WriterTo) (object, error) {
	body, size, err := thoroughly.compress(content)
	if err != nil {
		return object{}, err
	}
	o := object{Name: randomName(), Stored: int64(len(body)), CRC: crc32.ChecksumIEEE(body), Size: size}
	if max(o.Stored, o.Size) > maxObject {
		return object{}, a.failed("write", dataPrefix(id)+o.Name, ErrTooLarge)
	}
	_, err = a.put(ctx, dataPrefix(id)+o.Name, body, "")
	return o, err
}

// download returns an object as it is stored.
func (a *Archive) download(ctx context.Context, id string, o object) ([]byte, error) {
	key := dataPrefix(id) + o.Name
	body, _, err := a.get(ctx, key, o.Stored)
	switch {
	case errors.Is(err, ErrNotFound):
		return nil, a.damaged(key, errMissing)
	case err == nil && (int64(len(body)) != o.Stored || crc32.ChecksumIEEE(body) != o.CRC):
		return nil, a.damaged(key, errChecksum)
	}
	return body, err
}

// readObject returns what parse makes of an object's content.
func readObject[T any](ctx context.Context, a *Archive, id string, o object, parse func([]byte) (T, error)) (v T, err error) {
	body, err := a.download(ctx, id, o)
	if err != nil {
		return v, err
	}
	content, err := expand(body, o.Size)
	if err == nil {
		v, err = parse(content)
	}
	if err != nil {
		err = a.damaged(dataPrefix(id)+o.Name, err)
	}
	return v, err
}

func (a *Archive) readSnapshot(ctx context.Context, id string, s snapshot) (*room.Snapshot, error) {
	return readObject(ctx, a, id, s.object, func(text []byte) (*room.Snapshot, error) {
		doc, err := room.ParseSnapshot(text)
		if err != nil || doc.Timestamp() != s.Timestamp { // err may quote the text
			return nil, errors.New("it is not the snapshot that the head describes")
		}
		return doc, nil
	})
}

func (a *Archive) readSegment(ctx context.Context, id string, s segment) ([]room.Change, error) {
	return readObject(ctx, a, id, s.object, s.parse)
}

func (a *Archive) remove(ctx context.Context, keys []string) error {
	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(requestsAtOnce)
	for _, key := range keys {
		g.Go(func() error { return a.failed("delete", key, a.backend.Delete(ctx, key)) })
	}
	return g.Wait()
}
