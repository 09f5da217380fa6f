package commands

import (
	"bufio"
	"context"
)

// overloadNotes maps the lines of /metrics that mean an overload to findings.
var overloadNotes = map[string]string{
	`weft_overloaded{cause="node"} 1`:  "the node is overloaded, because it is short of CPU: give it more CPU, or add nodes",
	`weft_overloaded{cause="redis"} 1`: "the node is overloaded, because Redis answers slowly: check Redis's CPU, disk and network",
	memoryFullLine:                     memoryFullNote,
}

// overloads reads the server's metrics, since an overloaded node stays ready. It finds nothing if they cannot be read.
func (o *doctorOptions) overloads(ctx context.Context) (notes []string) {
	response, err := o.server.Monitor(ctx, "/metrics")
	if err != nil {
		return nil
	}
	defer response.Body.Close()
	for lines := bufio.NewScanner(response.Body); lines.Scan(); {
		if note, found := overloadNotes[lines.Text()]; found {
			notes = append(notes, note)
		}
	}
	return notes
}
