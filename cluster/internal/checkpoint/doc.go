// Package checkpoint stores a cluster's rooms in Redis, each as a paged document and its sessions.
// A save writes only the pages that changed. See [Store].
//
// Every write by a partition's owner, here and in package cluster, goes through a [Fence]. The
// write is refused if another node now owns the partition, or if Redis has lost the owner's earlier
// writes.
package checkpoint
