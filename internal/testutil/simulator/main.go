// Command simulator is the server of the judge's simulated stories: a real node without a network, on a
// clock that moves only on request. The same commands therefore give the same output, byte for byte.
//
// It reads commands from standard input and writes events to standard output. Each is a line of words that
// are separated by tabs. A command is carried out to its end before the next is read.
//
//	start FOLDER RULES LOG        starts the node; without FOLDER it uses an archive in memory
//	stop                          stops the node cleanly
//	kill                          stops the node, and discards all that it writes to the archive meanwhile
//	export ROOM FOLDER            saves a room as weft export does
//	sleep MILLISECONDS
//	open ID URL SUBPROTOCOLS      opens a socket: events "text ID TEXT", then "end ID CODE"
//	send ID TEXT
//	call ID METHOD PATH TYPE BODY calls the HTTP API: the event "end ID STATUS BODY"
//	follow ID PATH LAST           opens a change stream: events "text ID LINE", then "end ID STATUS"
//	close ID                      closes a socket or a stream
//	reset                         begins the next story, at the same time of day as every other
//	.                             writes the events so far, and a line with a dot
package main

import (
	"bufio"
	"fmt"
	"maps"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// Only a test can have a virtual clock, so the program runs as a test.
func main() {
	all := func(string, string) (bool, error) { return true, nil }
	testing.Main(all, []testing.InternalTest{{Name: "Stories", F: serveStories}}, nil, nil)
}

func serveStories(t *testing.T) {
	commands := bufio.NewScanner(os.Stdin)
	commands.Buffer(nil, 16<<20)
	for more := true; more; {
		synctest.Test(t, func(t *testing.T) { more = serveStory(newNode(t.Context()), commands) })
	}
	check(commands.Err())
}

// serveStory reports whether another story follows.
func serveStory(n *node, commands *bufio.Scanner) bool {
	time.Sleep(time.Until(time.Date(2027, 1, 1, 0, 0, 0, 0, time.UTC)))
	defer n.kill()
	for commands.Scan() {
		switch words := strings.Split(commands.Text(), "\t"); words[0] {
		case "start":
			n.start(words[1], words[2], words[3])
		case "stop":
			check(n.stop())
		case "kill":
			n.kill()
		case "export":
			n.export(words[1], words[2])
		case "sleep":
			time.Sleep(time.Duration(must(strconv.Atoi(words[1]))) * time.Millisecond)
		case "open":
			n.open(words[1], words[2], words[3])
		case "send":
			n.send(words[1], words[2])
		case "call":
			n.call(words[1], words[2], words[3], words[4], words[5])
		case "follow":
			n.follow(words[1], words[2], words[3])
		case "close":
			n.close(words[1])
		case "reset":
			return true
		case ".":
			n.events.flush()
		default:
			panic("unknown command " + words[0])
		}
		synctest.Wait()
	}
	return false
}

// events collects the output. It is safe for concurrent use.
type events struct {
	mu    sync.Mutex
	lines map[string][]byte // by ID
}

func (e *events) add(kind, id string, words ...string) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.lines == nil {
		e.lines = map[string][]byte{}
	}
	e.lines[id] = fmt.Appendf(e.lines[id], "%s\t%s\t%s\n", kind, id, strings.ReplaceAll(strings.Join(words, "\t"), "\n", " "))
}

// flush writes the events sorted by ID. The order between two sockets would otherwise depend on the scheduler and on
// the order of maps.
func (e *events) flush() {
	e.mu.Lock()
	defer e.mu.Unlock()
	var text []byte
	for _, id := range slices.Sorted(maps.Keys(e.lines)) {
		text = append(text, e.lines[id]...)
	}
	must(os.Stdout.Write(append(text, ".\n"...)))
	clear(e.lines)
}

// check ends the program on an error. The judge reports that as a failure of the story.
func check(err error) {
	if err != nil {
		panic(err)
	}
}

func must[T any](value T, err error) T {
	check(err)
	return value
}
