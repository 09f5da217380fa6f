package s3

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// Location is a place in a bucket.
type Location struct {
	Bucket    string
	Prefix    string // without a slash at either end; may be empty
	Endpoint  string // empty for what the SDK's configuration says, which is usually AWS
	Region    string // empty for what the SDK's configuration says
	PathStyle bool   // put the bucket in the path instead of the host name
}

// An S3 key has at most 1024 bytes, of which the archive may need 900 and a slash.
const maxPrefix = 123

var (
	bucketName = regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9._-]*$`)
	regionName = regexp.MustCompile(`^[A-Za-z0-9-]+$`)
)

// Parse reads s3://bucket/prefix?endpoint=https://host&region=name&path-style=true, of which only the
// bucket is required. It does no I/O, and its errors contain no credentials.
func Parse(text string) (Location, error) {
	if strings.Contains(text, "@") {
		return Location{}, errors.New("an s3 URL takes no credentials: set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or use a role")
	}
	u, err := url.Parse(text)
	if err != nil || u.Scheme != "s3" || strings.Contains(text, "#") || !bucketName.MatchString(u.Host) {
		return Location{}, errors.New("the URL must look like s3://bucket/prefix, with ?endpoint=https://host:port for a server other than AWS")
	}
	l := Location{Bucket: u.Host, Prefix: strings.TrimSuffix(strings.TrimPrefix(u.Path, "/"), "/")}
	if l.Prefix != "" && (l.Prefix == "." || !fs.ValidPath(l.Prefix) || len(l.Prefix) > maxPrefix) {
		return Location{}, fmt.Errorf("the prefix of an s3 URL may have at most %d bytes, and no part that is empty or only dots", maxPrefix)
	}
	query, err := url.ParseQuery(u.RawQuery)
	if err != nil {
		return Location{}, errors.New("the parameters of an s3 URL must look like ?name=value&name=value")
	}
	for _, name := range slices.Sorted(maps.Keys(query)) {
		if len(query[name]) > 1 {
			return Location{}, fmt.Errorf("the s3 URL has the parameter %q twice", name)
		}
		if err := l.set(name, query.Get(name)); err != nil {
			return Location{}, err
		}
	}
	return l, nil
}

func (l *Location) set(name, value string) (err error) {
	switch name {
	case "endpoint":
		u, err := url.Parse(value)
		if err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Hostname() == "" || strings.ContainsAny(value, "@?#") {
			return errors.New("the endpoint of an s3 URL must look like https://host or http://host:port")
		}
		l.Endpoint = strings.TrimSuffix(value, "/")
	case "region":
		if !regionName.MatchString(value) {
			return errors.New("the region of an s3 URL must be a name such as eu-west-1")
		}
		l.Region = value
	case "path-style":
		if l.PathStyle, err = strconv.ParseBool(value); err != nil {
			return errors.New("path-style in an s3 URL must be true or false")
		}
	default:
		return fmt.Errorf("an s3 URL has no parameter %q: it takes endpoint, region and path-style", name)
	}
	return nil
}

// String names the location in messages.
func (l Location) String() string {
	name := strings.TrimSuffix("s3://"+l.Bucket+"/"+l.Prefix, "/")
	if l.Endpoint != "" {
		name += "?endpoint=" + l.Endpoint
	}
	return name
}
