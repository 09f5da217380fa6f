// Package local runs a Weft cluster as plain local processes: Redis, some nodes, and a load
// balancer in front of them. `make cluster` and `make bench-cluster` use it. It also reports the
// CPU model and CPU usage for both benchmarks.
//
// redis-server and haproxy are looked up in PATH; Debian has packages of the same names. All data
// is stored in one directory, everything listens on loopback only, and Close stops every started
// process by pid.
package local
