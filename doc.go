// Package weft embeds Weft, the sync server for multiplayer canvas apps, in a Go program.
//
// [Open] takes a function that authorizes pages and a place for the rooms, and returns a [Server]:
//
//	server, err := weft.Open(ctx, weft.Config{Authorize: authorize, Storage: boards{db}, DataDir: "/var/lib/app"})
//	if err != nil {
//		return err
//	}
//	defer server.Close(ctx)
//	public.Handle("/sync", server)       // sockets and files, for pages
//	private.Handle("/", server.Admin()) // health checks, metrics and the HTTP API
//
// With [Config.Redis] and [Config.Join], the same program is a node of a cluster. The binary's `weft serve` runs on the same
// code, with the same defaults. Package wefttest starts a server or a cluster in a test, and the module's other packages are
// the building blocks. The guide is docs/embedding.md.
package weft
