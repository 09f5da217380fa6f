package store

import (
	"bufio"
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json/jsontext"
	"io"
	"io/fs"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"github.com/weftsync/weft/room"
)

// isTruncated reports whether a file name holds a truncated id.
func isTruncated(name string) bool { return strings.LastIndex(name, marker) > 0 }

// A file with a truncated name starts with the full name. Other Weft versions and the published
// server ignore this member.
const nameMember = `{"file":"`

// namedContent is the file content for a room with a truncated name.
type namedContent struct {
	stem string // needs no JSON escaping
	s    io.WriterTo
}

// withName returns the content to write to a room's file, which has this name.
func withName(id, name string, s *room.Snapshot) io.WriterTo {
	if isTruncated(name) {
		return namedContent{escape(id), s}
	}
	return s
}

func (n namedContent) WriteTo(w io.Writer) (int64, error) {
	written, err := io.WriteString(w, nameMember+n.stem+`",`)
	if err != nil {
		return int64(written), err
	}
	rest, err := n.s.WriteTo(&skipFirstByte{w: w})
	return int64(written) + rest, err
}

// skipFirstByte leaves out the first byte, which is an object's brace.
type skipFirstByte struct {
	w    io.Writer
	done bool
}

func (o *skipFirstByte) Write(b []byte) (int, error) {
	if o.done || len(b) == 0 {
		return o.w.Write(b)
	}
	o.done = true
	n, err := o.w.Write(b[1:])
	return n + 1, err
}

// needsStoredName reports whether a room's file should start with the full name and does not.
func needsStoredName(id string, text []byte) bool {
	return text != nil && isTruncated(fileName(id)) && !bytes.HasPrefix(text, []byte(nameMember+escape(id)+`"`))
}

// longID returns the id of the room in a file with a truncated name, or "" if it is unknown.
func longID(dir, name string) string {
	path := filepath.Join(dir, name)
	// A short id appears in full in the file name, which survives a rewrite of the file by an earlier version.
	for _, stem := range []string{storedName(path), name[:strings.LastIndex(name, marker)]} {
		if id, err := url.PathUnescape(stem); err == nil && (hashedName(id) == name || neutralName(id) == name) && id != "" {
			return id
		}
	}
	return findID(path)
}

// storedName returns the untruncated name that is stored at the start of a file, if any.
func storedName(path string) string {
	file, _, err := openRegular(path, os.O_RDONLY)
	if err != nil {
		return ""
	}
	defer file.Close() //nolint:errcheck // nothing was written
	r := bufio.NewReader(io.LimitReader(file, maxFileBytes))
	head := make([]byte, len(nameMember))
	if _, err := io.ReadFull(r, head); err != nil || string(head) != nameMember {
		return ""
	}
	stem, _ := r.ReadString('"') // the caller checks the result
	return strings.TrimSuffix(stem, `"`)
}

const (
	// maxSearchedIDBytes is the length of the longest id that findID tries.
	maxSearchedIDBytes = 4096
	// maxSearchPositions is how many places in a document findID tries.
	maxSearchPositions = 100
)

// findID searches for the id of a room whose file, written by the first release, does not state it. The file's name has
// the id's beginning and its hash, so a result is certain. It is found if the document mentions it, or if the rest of
// the id repeats its beginning. Otherwise the result is "".
func findID(path string) string {
	name := filepath.Base(path)
	at := strings.LastIndex(name, marker)
	start, err := url.PathUnescape(name[:at])
	if err != nil {
		return ""
	}
	sum, err := hex.DecodeString(strings.TrimSuffix(name[at+len(marker):], extension))
	if err != nil {
		return ""
	}
	// within returns the beginning of text that is the id, if any.
	within := func(text string) string {
		hash, scratch := sha256.New(), make([]byte, 0, sha256.Size)
		for i, c := range []byte(text[:min(len(text), maxSearchedIDBytes)]) {
			hash.Write([]byte{c})
			if i >= len(start) && bytes.Equal(hash.Sum(scratch), sum) && fileName(text[:i+1]) == name {
				return text[:i+1]
			}
		}
		return ""
	}
	for period := 1; period <= len(start)/2; period++ {
		unit := start[len(start)-period:]
		if !strings.HasSuffix(start, unit+unit) {
			continue
		}
		if id := within(start + strings.Repeat(unit, maxSearchedIDBytes/period)); id != "" {
			return id
		}
	}
	text, err := read(context.Background(), path)
	if err != nil {
		return ""
	}
	d := jsontext.NewDecoder(bytes.NewBuffer(text), jsontext.AllowDuplicateNames(true), jsontext.AllowInvalidUTF8(true))
	for places := 0; places < maxSearchPositions; {
		token, err := d.ReadToken()
		if err != nil {
			break
		}
		if token.Kind() != '"' {
			continue
		}
		if _, rest, ok := strings.Cut(token.String(), start); ok {
			if id := within(start + rest); id != "" {
				return id
			}
			places++
		}
	}
	return ""
}

// unnamedFiles lists the files in a folder that hold rooms whose ids are unknown.
func unnamedFiles(dir string) (names []string, err error) {
	entries, err := os.ReadDir(dir)
	for _, e := range entries {
		if isUnnamed(dir, e) {
			names = append(names, e.Name())
		}
	}
	return names, err
}

var truncatedEnd = regexp.MustCompile(`.` + marker + `[0-9a-f]{64}\.json$`)

func isUnnamed(dir string, e fs.DirEntry) bool {
	return isTruncated(e.Name()) && truncatedEnd.MatchString(e.Name()) && e.Type().IsRegular() && longID(dir, e.Name()) == "" && !isSystemFile(dir, e.Name())
}

// unnamed is the message for a file whose room id longID cannot determine.
const unnamed = "the file holds a room with a long id, of which its name has only the beginning; the room is listed and exported once it has been opened by its full id"
