// Package local runs a Weft cluster as plain local processes: Redis, some nodes, and a load
// balancer in front of them. `make cluster` and the benchmarks use it.
//
// redis-server and haproxy are looked up in PATH; Debian has packages of the same names. All data
// is stored in one directory, everything listens on loopback only, and Close stops every started
// process by pid.
package local
