package owner

const (
	maxQueue      = 256      // read results or forwarded entries
	maxQueueBytes = 16 << 20 // their approximate total size
)

func (p *partition) full() bool {
	return len(p.queue) == cap(p.queue) || p.queued.Load() > maxQueueBytes
}

// skipReading reports whether readers should skip the partition for now. If so, they are woken when
// they can resume.
func (p *partition) skipReading() bool {
	if p.unverified.Load() {
		return true
	}
	if !p.full() {
		return false
	}
	p.passed.Store(true)
	return p.full() // the queue may have drained before passed was set
}

// enqueue queues entries for the partition. It reports false if there is no space.
func (p *partition) enqueue(entries []logEntry) bool {
	if p.unverified.Load() {
		return false
	}
	size := int64(0)
	for n := range entries {
		size += int64(len(entries[n].Data))
	}
	p.queued.Add(size)
	select {
	case p.queue <- entries:
		return true
	default:
		p.queued.Add(-size)
		p.passed.Store(true)
		return false
	}
}

// drain appends the rest of the queue to entries.
func (p *partition) drain(entries []logEntry) []logEntry {
	for {
		select {
		case more := <-p.queue:
			entries = append(entries, more...)
			continue
		default:
		}
		break
	}
	size := 0
	for n := range entries {
		size += len(entries[n].Data)
	}
	p.queued.Add(-int64(size))
	if p.passed.Swap(false) {
		p.all.readers.wake()
	}
	return entries
}
