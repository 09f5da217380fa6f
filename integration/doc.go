// Package integration tests the Weft binary against the published canvas-store packages (the npm
// server and the npm client) and a real browser.
//
// It is a separate module because its tests need more than Go: Node 26 or later, the npm packages
// pinned in node/package.json, Chromium, Redis and Prometheus. Run `make test-deps` in the
// repository root to install them. A missing dependency fails the tests.
//
//	go test ./...                                  everything
//	go test -run TestDifferential -args -seed 42   replay one random sequence, step by step
//	go test -run TestClient                        the npm client under Node
//	go test -run TestBrowser                       the playground in Chromium
//	WEFT_BIN=/path/to/weft go test ./...           use this binary instead of building ../cmd/weft
//
// Where to look:
//
//   - main_test.go, server_test.go: find the tools, build and run servers, mint tokens
//   - nodes_test.go: Weft as one server, or as three nodes that share the Redis in WEFT_TEST_REDIS;
//     docker/ runs the tests that support both
//   - wsclient_test.go: a WebSocket client that records every frame; rawconn_test.go: a misbehaving
//     client
//   - jsvalue_test.go: JSON as JavaScript parses it
//   - generate_test.go, play_test.go, differential_test.go: random sequences on both servers
//   - better_*_test.go: Weft's deliberate improvements; process_test.go: the command itself
//   - monitoring/: the chart's dashboard and alerts, with a Prometheus that scrapes real nodes
//   - judge/: the model-based test with whole clients, in TypeScript; start with its README.md
//   - node/: the published server, and the tests for the published client and the browser, all
//     under Node
package integration
