// Package docker tests Weft's guarantees against real servers in containers: Redis, several nodes
// running the Weft image, and a load balancer in front of them.
//
// It is a separate module so that programs that embed Weft do not depend on the Docker client. The
// tests need a Docker daemon; `make test-docker` in the repository root installs and starts one if
// it has permission. A missing dependency fails the tests; nothing is skipped.
//
//	make test-docker test-faults test-compose               everything
//	./with-docker.sh go test -run TestRedis ./...           some tests, with a temporary daemon
//	WEFT_BIN=/path/to/weft ./with-docker.sh go test ./...   use this binary instead of building ../../cmd/weft
//
// Where to look:
//
//   - with-docker.sh: a daemon for the duration of a command
//   - main_test.go: the connection to the daemon, and cleanup after killed runs
//   - image_test.go: images built from the host's programs when there is no registry
//   - container_test.go: starting, stopping, killing and pausing containers, each with a stable
//     port
//   - redis_test.go, weft_test.go, haproxy_test.go: the three kinds of container, each with its own
//     test
//   - clients_test.go, clients/: the published npm client under Node, driven step by step
//   - restarts_test.go, rolling_test.go: nodes that restart behind the load balancer while people
//     draw
//   - crowd_test.go, herd_test.go, drain_test.go: 200 people across restarts, 1000 refused clients,
//     and the shutdown of a node with 20 000 sockets; these measurements run alone
//   - cluster*_test.go: several in-process nodes, with every frame checked
//   - compose_test.go: the repository's compose.yaml
//   - shared_test.go: the parent directory's tests, run on three nodes that share a Redis
//   - process_test.go: how nodes shut down, and what they report while Redis is down
//   - versions_test.go: upgrading a cluster to a build with different formats, and rolling back
//   - rediscluster_test.go: a Redis Cluster, and one Redis with Sentinels, as host processes
//   - faults*_test.go, faults/: fault injection into a cluster of processes
//
// Each test has its own network, and containers publish their ports only on 127.0.0.1.
package docker
