// Package clustertest provides real and fake Redis servers for the tests of package cluster and its
// subpackages.
package clustertest
