//go:build platform

package platform

import (
	"encoding/hex"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/weftsync/weft/integration/local"
)

// underStrace returns a program that runs weft under strace. Its process is weft itself, so signals reach the node.
func underStrace(t *testing.T, weft, options string) string {
	path := filepath.Join(t.TempDir(), "weft")
	script := fmt.Sprintf("#!/bin/sh\nexec %q -D --seccomp-bpf -qq -e signal=none %s %q \"$@\"\n", local.Need(t, "strace"), options, weft)
	must(t, os.WriteFile(path, []byte(script), 0o700))
	return path
}

// recording has the options that [readCalls] needs. Each thread gets a file, so that no call is split.
const recording = "-ff -ttt -T -y -xx -s 4000000 -e trace=openat,mkdirat,unlinkat,renameat,renameat2,write,pwrite64,ftruncate,fsync,fdatasync"

// call is a system call that has succeeded.
type call struct {
	began, ended time.Time
	name         string
	args         []string // a descriptor is replaced by its path
}

func (c call) isSync() bool { return strings.HasSuffix(c.name, "sync") }

// counts returns when a call reads or changes the page cache. A sync covers only what was there at its start.
func (c call) counts() time.Time {
	if c.isSync() {
		return c.began
	}
	return c.ended
}

// path resolves the pair of a folder and a name at an argument.
func (c call) path(arg int) string {
	if filepath.IsAbs(c.args[arg+1]) {
		return filepath.Clean(c.args[arg+1])
	}
	return filepath.Join(c.args[arg], c.args[arg+1])
}

func (c call) number(arg int) int {
	n, _ := strconv.Atoi(c.args[arg])
	return n
}

var (
	callLine = regexp.MustCompile(`(?m)^([\d.]+) (\w+)\((.*)\) += \d.* <([\d.]+)>$`)
	hexText  = regexp.MustCompile(`[<"]((?:\\x..)*)[>"]`)
)

// readCalls reads the recordings in a folder, in the order of [call.counts].
func readCalls(t *testing.T, dir string) (calls []call) {
	seconds := func(text string) time.Duration {
		d, err := time.ParseDuration(text + "s")
		must(t, err)
		return d
	}
	threads, err := filepath.Glob(filepath.Join(dir, "*"))
	must(t, err)
	for _, thread := range threads {
		text, err := os.ReadFile(thread)
		must(t, err)
		for _, line := range callLine.FindAllStringSubmatch(string(text), -1) {
			c := call{began: time.Unix(0, 0).Add(seconds(line[1])), name: line[2], args: strings.Split(line[3], ", ")}
			c.ended = c.began.Add(seconds(line[4]))
			for i, arg := range c.args {
				if escaped := hexText.FindStringSubmatch(arg); escaped != nil {
					plain, err := hex.DecodeString(strings.ReplaceAll(escaped[1], `\x`, ""))
					must(t, err)
					c.args[i] = string(plain)
				}
			}
			calls = append(calls, c)
		}
	}
	slices.SortStableFunc(calls, func(a, b call) int { return a.counts().Compare(b.counts()) })
	return calls
}

// inode is a file or a folder, as the page cache and as the disk have it.
type inode struct {
	data, syncedData       []byte
	entries, syncedEntries map[string]*inode // entries is nil for a file
}

func newFolder() *inode { return &inode{entries: map[string]*inode{}} }

func (n *inode) resize(size int) {
	n.data = append(n.data, make([]byte, max(0, size-len(n.data)))...)[:size]
}

// disk simulates a folder that was empty when the recording began.
type disk struct {
	path string
	root *inode
}

// diskAt returns the disk at the moment of a power cut.
func diskAt(cut time.Time, path string, calls []call) disk {
	d := disk{path, newFolder()}
	for _, c := range calls {
		if !c.ended.After(cut) {
			d.apply(c)
		}
	}
	return d
}

// find returns nil for a path that does not exist, or is not on this disk.
func (d disk) find(path string) *inode {
	if path == d.path {
		return d.root
	}
	if !strings.HasPrefix(path, d.path+"/") {
		return nil
	}
	if folder := d.find(filepath.Dir(path)); folder != nil {
		return folder.entries[filepath.Base(path)]
	}
	return nil
}

// set gives a path an inode, or removes it if n is nil.
func (d disk) set(path string, n *inode) {
	if folder := d.find(filepath.Dir(path)); folder != nil {
		folder.entries[filepath.Base(path)] = n
	}
}

func (d disk) apply(c call) {
	switch c.name {
	case "openat":
		file := d.find(c.path(0))
		if file == nil && strings.Contains(c.args[2], "O_CREAT") {
			d.set(c.path(0), new(inode))
		} else if file != nil && strings.Contains(c.args[2], "O_TRUNC") {
			file.resize(0)
		}
	case "mkdirat":
		d.set(c.path(0), newFolder())
	case "unlinkat":
		d.set(c.path(0), nil)
	case "renameat", "renameat2":
		d.set(c.path(2), d.find(c.path(0)))
		d.set(c.path(0), nil)
	default:
		if n := d.find(c.args[0]); n != nil {
			n.apply(c)
		}
	}
}

func (n *inode) apply(c call) {
	switch c.name {
	case "write": // Weft uses it only to fill an empty file
		n.data = append(n.data, c.args[1]...)
	case "pwrite64":
		n.resize(max(len(n.data), c.number(3)+len(c.args[1])))
		copy(n.data[c.number(3):], c.args[1])
	case "ftruncate":
		n.resize(c.number(1))
	default:
		n.syncedData = slices.Clone(n.data)
		n.syncedEntries = maps.Clone(n.entries)
	}
}

// recover writes what survives the cut to a path, and returns the content of all files. With journal, names and sizes
// survive without a sync, and the missing content reads as zeros.
func (n *inode) recover(t *testing.T, path string, journal bool) (content []byte) {
	if n.entries == nil {
		content = n.syncedData
		if journal {
			content = append(content, make([]byte, max(0, len(n.data)-len(content)))...)
		}
		must(t, os.WriteFile(path, content, 0o600))
		return content
	}
	must(t, os.MkdirAll(path, 0o700))
	entries := n.syncedEntries
	if journal {
		entries = n.entries
	}
	for name, entry := range entries {
		if entry != nil {
			content = append(content, entry.recover(t, filepath.Join(path, name), journal)...)
		}
	}
	return content
}
