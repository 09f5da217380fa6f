// Package kube installs Weft's chart into a real Kubernetes and puts it through production events
// while 200 people draw with the published client: rollouts, upgrades, scaling, killed pods, a
// killed Redis and a Redis outage. Run it with `make kube-test`. It needs root, because it creates
// the cluster on the host.
//
//   - with-kube.sh isolates the cluster and cleans up; cluster.sh starts it from the files in config/
//   - images.sh builds the images; pause/ is the first process of every pod
//   - kube_test.go has the sequence of events and the assertions
//   - cluster_test.go talks to the cluster; clients_test.go drives the clients; report_test.go
//     reports the measurements
//
// The tests are skipped without the environment variables that cluster.sh sets.
package kube
