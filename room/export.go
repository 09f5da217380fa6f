package room

import (
	"context"

	"github.com/weftsync/weft/internal/driver"
)

// ExportIDs implements [Host].
func (m *Manager) ExportIDs(ctx context.Context, o ListOptions) (ids []string, more bool, err error) {
	limit := driver.ListLimit(o.Limit)
	ids, _, more, err = m.candidates(ctx, o.Prefix, o.After, limit+1)
	return ids[:min(len(ids), limit)], more, err
}

// Unlisted names what the storage leaves out of its list, such as links.
func (m *Manager) Unlisted(ctx context.Context) ([]string, error) {
	return m.config.storage.Unlisted(ctx)
}
