package store

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"golang.org/x/text/cases"
	"golang.org/x/text/unicode/norm"

	"github.com/weftsync/weft/internal/storage/osfile"
)

// nameTable prevents collisions between file names that the file system treats as equal, as those of macOS and Windows
// do with Board.json and board.json. The room that is saved first gets the plain name, and any other its [hashedName].
// The zero value suits a file system that tells all names apart.
type nameTable struct {
	mu sync.Mutex
	// hashed has the hashed names that the folder had at the start, perhaps from another system, and the
	// neutral names that were given since.
	hashed map[string]bool
	// taken has the plain names that are in use, by their folded form. It is nil if the file system
	// tells all names apart.
	taken map[string]string
}

// ignoresCase reports whether the file system of a folder that has a lock file ignores case.
func ignoresCase(dir string) bool {
	_, err := os.Lstat(filepath.Join(dir, strings.ToUpper(lockName)))
	return err == nil
}

// read loads the file names of a folder.
func (s *nameTable) read(dir string, ignoresCase bool) error {
	entries, err := os.ReadDir(dir)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.hashed, s.taken = map[string]bool{}, nil
	if ignoresCase {
		s.taken = map[string]string{}
	}
	for _, e := range entries {
		if name := e.Name(); isTruncated(name) {
			s.hashed[name] = true
		} else if ignoresCase {
			s.taken[fold(name)] = name
		}
	}
	return err
}

func fold(name string) string {
	return norm.NFD.String(cases.Fold().String(norm.NFD.String(strings.ToUpper(name))))
}

// name returns the name of a room's file.
func (s *nameTable) name(id string) string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.nameLocked(id)
}

// claim is like name, and also reserves the name for this room.
func (s *nameTable) claim(id string) string {
	s.mu.Lock()
	defer s.mu.Unlock()
	name := s.nameLocked(id)
	if s.taken != nil && !isTruncated(name) {
		s.taken[fold(name)] = name
	}
	return name
}

// useNeutralName gives a room its [neutralName] from now on.
func (s *nameTable) useNeutralName(id string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.hashed[neutralName(id)] = true
}

// refusesName reports whether err means that the file system rejects a path's name. The same errors have other causes,
// so the folder must also lack that name: an unreadable file must not be mistaken for a missing file.
func refusesName(path string, err error) bool {
	if !osfile.IsRefusedName(err) {
		return false
	}
	entries, err := os.ReadDir(filepath.Dir(path))
	return (err == nil || errors.Is(err, fs.ErrNotExist)) &&
		!slices.ContainsFunc(entries, func(e fs.DirEntry) bool { return e.Name() == filepath.Base(path) })
}

func (s *nameTable) nameLocked(id string) string {
	if len(s.hashed) > 0 && s.hashed[neutralName(id)] {
		return neutralName(id)
	}
	name := fileName(id)
	if id == "" || isTruncated(name) {
		return name
	}
	if len(s.hashed) > 0 && s.hashed[hashedName(id)] {
		return hashedName(id)
	}
	if s.taken == nil {
		return name
	}
	// Some file systems list a name with its accents decomposed, however it was written. So a new plain
	// name is always a composed one, and is recognized in either form.
	holder, taken := s.taken[fold(name)]
	if holder == name || norm.NFC.String(holder) == name || !taken && norm.NFC.IsNormalString(name) {
		return name
	}
	return hashedName(id)
}
