package main

import (
	"bytes"
	"context"
	"errors"
	"log/slog"
	"net/http"
	"os"
	"time"

	"github.com/weftsync/weft/authz/jwtauth"
	"github.com/weftsync/weft/internal/wire"
	"github.com/weftsync/weft/room"
	"github.com/weftsync/weft/room/roomhttp"
	"github.com/weftsync/weft/room/rulesfile"
	"github.com/weftsync/weft/store"
	"github.com/weftsync/weft/store/archive"
	"github.com/weftsync/weft/store/archive/archivetest"
	"github.com/weftsync/weft/wsconn"
)

// never is longer than any story, so that the moves alone decide when a room is saved.
const never = 1000 * time.Hour

// node is the server of one story, through all its restarts.
type node struct {
	ctx        context.Context
	events     events
	authorizer *jwtauth.Authorizer
	objects    *archivetest.Memory

	// set while the node runs
	rooms        *room.Manager
	api          http.Handler
	closeStorage func() error
	sockets      map[string]*wsconn.Connection
	closers      map[string]func() // of sockets and streams
}

func newNode(ctx context.Context) *node {
	authorizer := must(jwtauth.New(ctx, jwtauth.Config{Secret: []byte(os.Getenv("WEFT_AUTH_JWT_SECRET"))}))
	return &node{ctx: ctx, authorizer: authorizer, objects: new(archivetest.Memory), sockets: map[string]*wsconn.Connection{}, closers: map[string]func(){}}
}

func (n *node) start(folder, rulesFile, log string) {
	config := room.Config{WAL: log, SaveInterval: never, IdleTimeout: never, Logger: slog.New(slog.NewTextHandler(panics{}, &slog.HandlerOptions{Level: slog.LevelError}))}
	if rulesFile != "" {
		config.Rules = must(rulesfile.Load(rulesFile))
	}
	if folder != "" {
		files := must(store.NewFile(folder))
		config.Storage, n.closeStorage = files, files.Close
	} else {
		c := archive.Config{Backend: n.objects, Retention: never}
		must(archive.Init(n.ctx, c))
		single := must(must(archive.Open(n.ctx, c)).Single(n.ctx, archive.SingleConfig{Name: "judge"}))
		config.Storage, n.closeStorage = single, func() error { return single.Close(n.ctx) }
	}
	n.rooms = room.NewManager(config)
	check(n.rooms.OpenWAL(n.ctx))
	n.api = must(roomhttp.New(roomhttp.Config{Host: n.rooms}))
}

// panics is a log that ends the program if the node has recovered from a panic, so that the judge shows the stack.
type panics struct{}

func (panics) Write(line []byte) (int, error) {
	if bytes.Contains(line, []byte("panic")) {
		_, _ = os.Stderr.Write(bytes.ReplaceAll(line, []byte(`\n`), []byte("\n")))
		os.Exit(1)
	}
	return len(line), nil
}

func (n *node) stop() error {
	if n.rooms == nil {
		return nil
	}
	err := n.rooms.CloseAll(n.ctx, wire.CloseRestart)
	for id := range n.closers {
		n.close(id)
	}
	n.rooms = nil
	return errors.Join(err, n.closeStorage())
}

// kill keeps the archive as it is now. The judge does the same for a folder and a log, by copying them first.
func (n *node) kill() {
	n.objects = n.objects.Clone()
	_ = n.stop() // nobody reads what it has saved
}

func (n *node) export(id, folder string) {
	files := must(store.NewFile(folder))
	check(errors.Join(files.Save(n.ctx, id, must(n.rooms.Export(n.ctx, id))), files.Close()))
}
