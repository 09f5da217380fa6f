// Package gossip lets the nodes of a cluster discover each other: which nodes are running, in what
// state, and at which address. See [Join]. The gossip is only a hint. Nodes may disagree for a
// while, a node reported as gone may only be cut off, and without a key anyone who can reach the
// port can claim anything. Redis decides ownership.
//
// Gossip provides addresses; the leases in Redis determine which nodes exist. A member without a lease owns
// nothing, and no node connects to it. Of two incarnations of a node, the later one wins, going by the id in
// its lease. So an outsider cannot move rooms through gossip that has no key.
//
// # One cluster per prefix
//
// If any nodes hold leases, a starting node takes no lease until it has found one of them through gossip. An
// application pointed at another's Redis by mistake therefore does not get its rooms, and logs why. The first
// node of a cluster has no address to join and is alone when it restarts, so nodes try to contact a departed
// node after half a second instead of ten seconds. --cluster-id vouches for a node that the others cannot
// reach, and a node with a different id is refused immediately. Two clusters that start at the same moment
// see each other's leases only later. They report this but keep running, because a network split within one
// cluster looks the same.
package gossip
