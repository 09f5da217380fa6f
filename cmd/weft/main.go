// Command weft is a server for multiplayer canvases. It serves browsers that run the canvas-store
// client, mints tokens for testing, and load-tests any server that speaks the protocol. `weft
// --help` lists the commands.
//
// The entry point is [run], which is the whole program minus the process: it takes arguments and an
// environment and returns an exit status.
//
//   - cli.go: command dispatch and one-line error reporting
//   - output.go, table.go, style.go: what the commands print through
//   - internal/settings: the settings and their sources
//   - config.go: checking, printing and documenting the settings
//   - serve.go, shutdown.go: server startup and shutdown
//   - rooms.go: room hosting, with store.go for one node and node.go for a cluster
//   - auth.go, log.go, otel.go: other server components, chosen by the settings
//   - public.go, admin.go: the handlers of the two listeners
//   - api.go, keys.go: where the HTTP API is served and who may use it
//   - memory.go: garbage collector tuning
//   - rotate.go: secret rotation at run time
//   - remote.go, roomcommands.go, nodecommands.go: commands that call a running server
//   - location.go: support for commands that also work without a server, as in transfer.go
//   - token.go, canary.go, doctor.go, load.go, version.go: the other commands
package main

import (
	"os"

	// Where the system has no certificates, as in the container image, these
	// are what an https JWKS or webhook URL is checked against.
	_ "golang.org/x/crypto/x509roots/fallback"
)

func main() {
	tuneGC()
	ctx, release := untilSignal(os.Exit)
	status := run(ctx, os.Args, os.Environ(), os.Stdout, os.Stderr)
	release()
	os.Exit(status)
}
