package roomhttp

import (
	"context"
	"sync"
)

// receipts stores texts by name, and forgets the oldest when there are many. The nodes of a cluster
// share them.
type receipts interface {
	// SwapReceipt returns the text of name, and replaces it with text if it is expected. An empty
	// text stands for none.
	SwapReceipt(ctx context.Context, name, expected, text string) (found string, err error)
}

// memoryReceipts keeps receipts in memory, in two generations.
type memoryReceipts struct {
	mu           sync.Mutex
	newer, older map[string]string
	written      int // to newer, in bytes
}

// receiptBytes is how much is written to a generation.
const receiptBytes = 4 << 20

func (o *memoryReceipts) SwapReceipt(_ context.Context, name, expected, text string) (found string, err error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	found, ok := o.newer[name]
	if !ok {
		found = o.older[name]
	}
	if found != expected {
		return found, nil
	}
	if o.newer == nil || o.written > receiptBytes {
		o.newer, o.older, o.written = map[string]string{}, o.newer, 0
	}
	o.newer[name] = text
	o.written += len(name) + len(text)
	return found, nil
}
