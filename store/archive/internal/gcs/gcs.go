// Package gcs keeps an archive in Google Cloud Storage. It calls the JSON API itself, because Google's
// client library would add 300 packages to the build for only four requests.
package gcs

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"strconv"
	"strings"
	"time"

	"golang.org/x/oauth2"
	"golang.org/x/oauth2/google"

	"github.com/weftsync/weft/store/archive"
	"github.com/weftsync/weft/store/archive/internal/bucket"
)

// Backend is an [archive.Backend]. The tag of an object is its generation.
type Backend struct {
	client           *bucket.Client
	location         bucket.Location
	objects, uploads string // URLs
}

// Open returns the backend for a location, with Google's Application Default Credentials. An endpoint
// without TLS is an emulator, and gets credentials only if a variable names them.
func Open(ctx context.Context, l bucket.Location) (*Backend, error) {
	emulator := strings.TrimSuffix(os.Getenv("STORAGE_EMULATOR_HOST"), "/")
	if emulator != "" && !strings.Contains(emulator, "://") {
		emulator = "http://" + emulator
	}
	endpoint, path := cmp.Or(l.Endpoint, emulator, "https://storage.googleapis.com"), "/storage/v1/b/"+l.Bucket+"/o"
	b := &Backend{client: bucket.NewClient(), location: l, objects: endpoint + path, uploads: endpoint + "/upload" + path}
	named := os.Getenv("GOOGLE_APPLICATION_CREDENTIALS") != "" || os.Getenv("GCE_METADATA_HOST") != ""
	if endpoint == emulator || strings.HasPrefix(endpoint, "http:") && !named {
		return b, nil
	}
	// The credentials keep the context, and fetch every later token with its client.
	ctx = context.WithValue(context.WithoutCancel(ctx), oauth2.HTTPClient, &http.Client{Transport: b.client.HTTP.Transport, Timeout: 10 * time.Second})
	credentials, err := google.FindDefaultCredentials(ctx, "https://www.googleapis.com/auth/cloud-platform")
	if err != nil {
		return nil, fmt.Errorf("%w: no credentials: set GOOGLE_APPLICATION_CREDENTIALS, or use workload identity: %w", archive.ErrUnfit, err)
	}
	b.client.Authorize = func(r *http.Request) error {
		token, err := credentials.TokenSource.Token()
		if err != nil {
			return fmt.Errorf("no token for Google's credentials: %w", err)
		}
		token.SetAuthHeader(r)
		return nil
	}
	return b, nil
}

// Close closes the idle connections.
func (b *Backend) Close() { b.client.HTTP.CloseIdleConnections() }

func (b *Backend) object(key string) string {
	return b.objects + "/" + url.PathEscape(b.location.Name(key))
}

// Get implements [archive.Backend].
func (b *Backend) Get(ctx context.Context, key string, maxBytes int64) ([]byte, archive.Tag, error) {
	reply, err := b.client.Do(ctx, bucket.Request{Method: http.MethodGet, URL: b.object(key) + "?alt=media", MaxBytes: maxBytes})
	switch {
	case err != nil:
		return nil, "", err
	case !reply.OK():
		return nil, "", cmp.Or(b.ignoreNotFound(ctx, reply), archive.ErrNotFound)
	}
	tag, err := bucket.Tag(reply.Header.Get("X-Goog-Generation"))
	return reply.Body, tag, err
}

// Tag returns an object's tag without reading the object; see [archive.Backend].
func (b *Backend) Tag(ctx context.Context, key string) (archive.Tag, error) {
	reply, err := b.client.Do(ctx, bucket.Request{
		Method: http.MethodGet, URL: b.object(key) + "?alt=media", Header: map[string]string{"Range": "bytes=0-0"}, MaxBytes: bucket.MaxListing,
	})
	if err != nil || !reply.OK() {
		return "", err
	}
	return archive.Tag(reply.Header.Get("X-Goog-Generation")), nil
}

// Put implements [archive.Backend].
func (b *Backend) Put(ctx context.Context, key string, body []byte, was archive.Tag) (archive.Tag, error) {
	query := url.Values{"uploadType": {"media"}, "name": {b.location.Name(key)}, "ifGenerationMatch": {cmp.Or(string(was), "0")}}
	reply, err := b.client.Do(ctx, bucket.Request{
		Method: http.MethodPost, URL: b.uploads + "?" + query.Encode(), Body: body, MaxBytes: bucket.MaxListing,
		Header: map[string]string{"Content-Type": "application/octet-stream"},
	})
	switch {
	case err != nil:
		return "", err
	case reply.Status == http.StatusPreconditionFailed:
		return bucket.Refused(ctx, b, reply, key, body)
	case !reply.OK():
		return "", cmp.Or(b.ignoreNotFound(ctx, reply), archive.ErrConflict)
	}
	var object struct{ Generation string }
	_ = json.Unmarshal(reply.Body, &object) // Tag refuses an empty one
	return bucket.Tag(object.Generation)
}

// List implements [archive.Backend].
func (b *Backend) List(ctx context.Context, prefix, after string, limit int) ([]string, error) {
	return b.location.List(ctx, b.listSome, prefix, after, limit)
}

func (b *Backend) listSome(ctx context.Context, prefix, from, token string, size int) (names []string, next string, err error) {
	query := url.Values{"maxResults": {strconv.Itoa(size)}, "fields": {"items/name,nextPageToken"}}
	for name, value := range map[string]string{"prefix": prefix, "startOffset": from, "pageToken": token} {
		if value != "" {
			query.Set(name, value)
		}
	}
	reply, err := b.client.Do(ctx, bucket.Request{Method: http.MethodGet, URL: b.objects + "?" + query.Encode(), MaxBytes: bucket.MaxListing})
	if err != nil {
		return nil, "", err
	} else if !reply.OK() {
		return nil, "", b.errorFor(reply)
	}
	var listing struct {
		Items         []struct{ Name string }
		NextPageToken string
	}
	if err := json.Unmarshal(reply.Body, &listing); err != nil {
		return nil, "", fmt.Errorf("the reply is not a list of objects: check the endpoint: %w", err)
	}
	for _, item := range listing.Items {
		names = append(names, item.Name)
	}
	return names, listing.NextPageToken, nil
}

// Delete implements [archive.Backend].
func (b *Backend) Delete(ctx context.Context, key string) error {
	reply, err := b.client.Do(ctx, bucket.Request{Method: http.MethodDelete, URL: b.object(key), MaxBytes: bucket.MaxListing})
	if err != nil || reply.OK() {
		return err
	}
	return b.ignoreNotFound(ctx, reply)
}

// ignoreNotFound returns the error of a reply, or nil if the bucket exists and lacks the object.
func (b *Backend) ignoreNotFound(ctx context.Context, reply bucket.Reply) error {
	switch {
	case reply.Status != http.StatusNotFound:
		return b.errorFor(reply)
	case bytes.Contains(reply.Body, []byte("No such object")):
		return nil
	}
	_, _, err := b.listSome(ctx, b.location.Name(""), "", "", 1) // a missing bucket gives 404 too
	return err
}

// errorFor says what to do about a reply that is not a success.
func (b *Backend) errorFor(reply bucket.Reply) error {
	var body struct{ Error struct{ Message string } }
	_ = json.Unmarshal(reply.Body, &body) // a download's error is plain text
	err := fmt.Errorf("status %d: %.300q", reply.Status, cmp.Or(body.Error.Message, string(reply.Body)))
	switch reply.Status {
	case http.StatusNotFound:
		return fmt.Errorf("%w: the bucket %s does not exist: check its name, or create it and run `weft archive init`", archive.ErrUnfit, b.location.Bucket)
	case http.StatusInsufficientStorage:
		return fmt.Errorf("%w: %w", archive.ErrFull, err)
	case http.StatusUnauthorized:
		return fmt.Errorf("the store refuses the credentials: check GOOGLE_APPLICATION_CREDENTIALS or the workload identity: %w", err)
	case http.StatusForbidden:
		return fmt.Errorf("access to the bucket %s is denied: the credentials need the role roles/storage.objectUser on it: %w", b.location.Bucket, err)
	}
	return err
}
