package replog

import (
	"slices"
	"strings"
)

// roomEdges lists the edges that have sessions in a room. It is sorted by edge, so that every owner
// addresses a broadcast in the same order.
type roomEdges []roomEdge

type roomEdge struct {
	edge     string
	sessions int
}

func (l roomEdges) find(edge string) (n int, found bool) {
	return slices.BinarySearchFunc(l, edge, func(e roomEdge, edge string) int { return strings.Compare(e.edge, edge) })
}

// join counts a session at an edge.
func (l *roomEdges) join(edge string) {
	n, found := l.find(edge)
	if !found {
		*l = slices.Insert(*l, n, roomEdge{edge: edge})
	}
	(*l)[n].sessions++
}

// leave undoes a join.
func (l *roomEdges) leave(edge string) {
	if n, found := l.find(edge); found && (*l)[n].sessions > 1 {
		(*l)[n].sessions--
	} else {
		l.remove(edge)
	}
}

// remove removes an edge, however many sessions it has.
func (l *roomEdges) remove(edge string) {
	if n, found := l.find(edge); found {
		*l = slices.Delete(*l, n, n+1)
	}
}
