package settings

import (
	"errors"
	"fmt"

	"github.com/weftsync/weft/store/archive/location"
)

// ArchiveURLs lists the forms of an archive's URL, for a setting's usage.
const ArchiveURLs = "s3://bucket/prefix?endpoint=…&region=…&path-style=true with the usual AWS credentials, gs://bucket/prefix, azblob://container/prefix?account=…, postgres://user:password@host/database, file:///folder or ./folder"

// Archive is the place of an archive, given as a URL or as a file that holds one.
type Archive struct {
	URL  string // a secret; empty without an archive
	File *File  // nil unless URL is from a file

	name, path string // of the setting and of the file
}

// Settings returns the setting with the given name, and its -file variant.
func (a *Archive) Settings(name, usage string) []*Setting {
	a.name = name
	direct := &Setting{Name: name, Secret: true, Usage: usage, Kind: trimmed(&a.URL, "URL", func(text string) (string, error) {
		if text == "" {
			return "", nil
		}
		return text, checkArchiveURL(text)
	})}
	file := &Setting{Name: name + "-file", Kind: Text(&a.path, "FILE"),
		Usage: "file with the " + name + " setting, to keep a password out of flags and variables. A server reloads it when it changes, and uses a new Postgres user and password once they work"}
	return []*Setting{direct, file}
}

// Flags is like Settings, but ignores variables and the config file.
func (a *Archive) Flags(name, usage string) []*Setting {
	both := a.Settings(name, usage)
	both[0].FlagOnly, both[1].FlagOnly = true, true
	return both
}

// Given reports whether either setting in t has a value, even a wrong one.
func (a *Archive) Given(t Table) bool { return t.find(a.name).text != "" || a.path != "" }

// ReadFile sets URL from the file, if one is named. Call it after reading t.
func (a *Archive) ReadFile(t Table) (err error) {
	if a.path == "" {
		return nil
	}
	a.File = &File{Setting: t.find(a.name + "-file"), Path: a.path}
	if a.File.Content, err = a.File.Read(); err == nil {
		a.URL, err = ArchiveURL(a.File.Content)
	}
	if err != nil {
		return a.File.Refuse(err)
	}
	return nil
}

// Invalid returns err as an error of the setting that names the archive.
func (a *Archive) Invalid(err error) error {
	if a.path != "" {
		return Invalid(a.name+"-file", "%w", err)
	}
	return Invalid(a.name, "%w", err)
}

// ArchiveURL parses a file that holds the URL of an archive.
func ArchiveURL(content []byte) (string, error) {
	url, err := onlyLine(content)
	switch {
	case err != nil:
		return "", err
	case url == "":
		return "", errors.New("is empty or has only blank lines and comments")
	}
	return url, checkArchiveURL(url)
}

func checkArchiveURL(url string) error {
	if err := location.Check(url); err != nil {
		return fmt.Errorf("cannot be used: %w", err)
	}
	return nil
}
