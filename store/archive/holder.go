package archive

import "context"

// Holder names the single node that [Archive.Single] or [Archive.Attach] would fence. held is false if
// there is none, or it has stopped cleanly.
func (a *Archive) Holder(ctx context.Context) (name string, held bool, err error) {
	m, _, err := a.readMarker(ctx)
	return m.Holder.Name, m.Holder.Token != "", err
}
