// Package faults breaks a Weft cluster while clients edit, and checks what the clients saw.
//
// A run consists of three nodes, Redis, and a [Load]: clients that behave and reconnect like the
// published client and record everything. Meanwhile nodes are killed or stopped, Redis goes down,
// or the network is cut. Afterwards [Check] compares the recordings with the rooms as each node
// serves them.
//
// This package is only the harness. The scenarios need Redis in a container and are the TestFault…
// tests of the parent package.
//
// Where to look:
//
//   - client.go, load.go: the clients; record.go: their recordings
//   - check.go, replay.go, measure.go: analysis of the recordings
//   - proxy.go, resp.go, gossip.go: the proxies between the nodes and Redis, and among the nodes;
//     relay.go: the connections of both
//   - node.go: the processes; ownership.go: partition ownership, read from Redis
//
// No privileges are needed, because the proxies simulate network faults.
package faults
