// Package azblob keeps an archive in Azure Blob Storage. It calls the REST API itself, because Azure's
// client library would add 130 000 lines to the build for only four requests.
package azblob

import (
	"context"
	"encoding/xml"
	"fmt"
	"math"
	"net/http"
	"net/url"
	"strconv"
	"strings"

	"github.com/weftsync/weft/store/archive"
	"github.com/weftsync/weft/store/archive/internal/bucket"
)

// Backend is an [archive.Backend]. The tag of an object is its ETag.
type Backend struct {
	client    *bucket.Client
	location  bucket.Location
	container string // its URL
}

// Close closes the idle connections.
func (b *Backend) Close() { b.client.HTTP.CloseIdleConnections() }

func (b *Backend) blob(key string) string {
	return b.container + "/" + strings.ReplaceAll(url.PathEscape(b.location.Name(key)), "%2F", "/")
}

func code(reply bucket.Reply) string { return reply.Header.Get("X-Ms-Error-Code") }

// Get implements [archive.Backend].
func (b *Backend) Get(ctx context.Context, key string, maxBytes int64) ([]byte, archive.Tag, error) {
	reply, err := b.client.Do(ctx, bucket.Request{Method: http.MethodGet, URL: b.blob(key), MaxBytes: maxBytes})
	switch {
	case err != nil:
		return nil, "", err
	case code(reply) == "BlobNotFound":
		return nil, "", archive.ErrNotFound
	case !reply.OK():
		return nil, "", b.errorFor(reply)
	}
	tag, err := bucket.Tag(reply.Header.Get("ETag"))
	return reply.Body, tag, err
}

// Tag returns an object's tag without reading the object; see [archive.Backend].
func (b *Backend) Tag(ctx context.Context, key string) (archive.Tag, error) {
	reply, err := b.client.Do(ctx, bucket.Request{Method: http.MethodHead, URL: b.blob(key), MaxBytes: math.MaxInt64})
	if err != nil || !reply.OK() {
		return "", err
	}
	return archive.Tag(reply.Header.Get("ETag")), nil
}

// Put implements [archive.Backend].
func (b *Backend) Put(ctx context.Context, key string, body []byte, was archive.Tag) (archive.Tag, error) {
	header := map[string]string{"X-Ms-Blob-Type": "BlockBlob", "Content-Type": "application/octet-stream"}
	if was == "" {
		header["If-None-Match"] = "*"
	} else {
		header["If-Match"] = string(was)
	}
	reply, err := b.client.Do(ctx, bucket.Request{Method: http.MethodPut, URL: b.blob(key), Header: header, Body: body, MaxBytes: bucket.MaxListing})
	switch code := code(reply); {
	case err != nil:
		return "", err
	case code == "ConditionNotMet" || code == "BlobAlreadyExists" || code == "BlobNotFound":
		return bucket.Refused(ctx, b, reply, key, body)
	case !reply.OK():
		return "", b.errorFor(reply)
	}
	return bucket.Tag(reply.Header.Get("ETag"))
}

// List implements [archive.Backend].
func (b *Backend) List(ctx context.Context, prefix, after string, limit int) ([]string, error) {
	return b.location.List(ctx, b.listSome, prefix, after, limit)
}

func (b *Backend) listSome(ctx context.Context, prefix, from, token string, size int) (names []string, next string, err error) {
	query := url.Values{"restype": {"container"}, "comp": {"list"}, "maxresults": {strconv.Itoa(size)}}
	for name, value := range map[string]string{"prefix": prefix, "startFrom": from, "marker": token} {
		if value != "" {
			query.Set(name, value)
		}
	}
	reply, err := b.client.Do(ctx, bucket.Request{
		Method: http.MethodGet, URL: b.container + "?" + strings.ReplaceAll(query.Encode(), "+", "%20"), MaxBytes: bucket.MaxListing,
	})
	if err != nil {
		return nil, "", err
	} else if !reply.OK() {
		return nil, "", b.errorFor(reply)
	}
	var listing struct {
		XMLName xml.Name `xml:"EnumerationResults"`
		Blobs   []struct {
			Name string
			Type string `xml:"Properties>ResourceType"`
		} `xml:"Blobs>Blob"`
		NextMarker string
	}
	if err := xml.Unmarshal(reply.Body, &listing); err != nil {
		return nil, "", fmt.Errorf("the reply is not a list of blobs: check the endpoint: %w", err)
	}
	for _, blob := range listing.Blobs {
		if blob.Type != "directory" {
			names = append(names, blob.Name)
		}
	}
	return names, listing.NextMarker, nil
}

// Delete implements [archive.Backend].
func (b *Backend) Delete(ctx context.Context, key string) error {
	reply, err := b.client.Do(ctx, bucket.Request{Method: http.MethodDelete, URL: b.blob(key), MaxBytes: bucket.MaxListing})
	if err != nil || reply.OK() || code(reply) == "BlobNotFound" {
		return err
	}
	return b.errorFor(reply)
}

// errorFor says what to do about a reply that is not a success. It leaves out the body, which may quote a signature.
func (b *Backend) errorFor(reply bucket.Reply) error {
	err := fmt.Errorf("status %d %s", reply.Status, code(reply))
	switch {
	case code(reply) == "ContainerNotFound":
		return fmt.Errorf("%w: the container %s does not exist: check its name and the account, or create it and run `weft archive init`",
			archive.ErrUnfit, b.location.Bucket)
	case reply.Status == http.StatusInsufficientStorage:
		return fmt.Errorf("%w: %w", archive.ErrFull, err)
	case reply.Status == http.StatusUnauthorized || reply.Status == http.StatusForbidden:
		return fmt.Errorf("access to the container %s is denied: check the AZURE_ variables and this machine's clock; "+
			"an identity needs the role Storage Blob Data Contributor: %w", b.location.Bucket, err)
	}
	return err
}
