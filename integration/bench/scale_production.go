package main

import (
	"context"
	"encoding/base64"
	"io"
	"net/http"
	"net/http/httptest"
	"os/exec"
	"path/filepath"
	"syscall"
	"time"

	"github.com/weftsync/weft/authz/jwtauth"
	"github.com/weftsync/weft/internal/testutil/program"
	"github.com/weftsync/weft/internal/testutil/storeserver"
)

// productionArgs starts what a team's servers have around them, and returns their settings: the editor's rules with every
// user a student, webhooks, and for a cluster an archive in Postgres. The crowd adds full boards and compression.
// What it starts ends with t.
func (r *rig) productionArgs(t *trial, s setup) []string {
	backend := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { _, _ = io.Copy(io.Discard, r.Body) }))
	t.cleanup(backend.Close)
	args := []string{
		"--pprof", "--auth-jwt-secret", secret, "--rules", preset + classroom,
		"--webhook-url", backend.URL, "--webhook-allow-private", "--webhook-secret", "whsec_" + base64.StdEncoding.EncodeToString([]byte(secret)),
	}
	if !s.usesPostgres() {
		return args
	}
	const database = "archive"
	t.check(r.postgres.Exec(t.ctx, "DROP DATABASE IF EXISTS "+database+" WITH (FORCE)"))
	t.check(r.postgres.Exec(t.ctx, "CREATE DATABASE "+database))
	archive := []string{"--archive-url", r.postgres.URL(database)}
	_, err := runWeft(t.ctx, s.build.weft, nil, append([]string{"archive", "init"}, archive...)...)
	t.check(err)
	return append(args, archive...)
}

func startPostgres(t *trial) *storeserver.Database {
	initdb, err := exec.LookPath("initdb")
	if found, _ := filepath.Glob(storeserver.DebianInitdb); err != nil && len(found) > 0 {
		initdb, err = found[len(found)-1], nil
	}
	if err != nil {
		t.failf("PostgreSQL is not installed: run `integration/install.sh postgres`")
	}
	db, err := storeserver.InitPostgres(t.ctx, initdb, t.tempDir())
	t.check(err)
	server := db.Server()
	server.Args = append(server.Args, "-c", "max_connections=1000") // the default is too few for a restart of many nodes
	db.Process, err = program.Start("postgres", server)
	t.check(err)
	t.cleanup(func() {
		_ = db.Signal(syscall.SIGQUIT) // unlike SIGKILL, this ends its children; it fails only if the server has ended
		<-db.Exited()
	})
	ctx, cancel := context.WithTimeout(t.ctx, time.Minute)
	defer cancel()
	t.check(db.Await(ctx, func(ctx context.Context) bool { return db.Exec(ctx, "SELECT 1") == nil }))
	return &db
}

// studentToken makes each user a subject of their own.
func studentToken(room, client string) string {
	token, _ := jwtauth.Mint([]byte(secret), jwtauth.MintConfig{Room: room, Client: client, Write: true, TTL: time.Hour}) // these settings are valid
	return token
}
