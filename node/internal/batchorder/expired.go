package batchorder

// partitionsPerGeneration is the size of a generation, as a multiple of limits.ExpiredProducers. That limits the record
// of expired producers to a few megabytes.
const partitionsPerGeneration = 8

// expired holds the next batch of each of the producers that a broker's replicas have discarded last. All earlier
// batches of such a producer are stored, so that batch overtakes none.
type expired struct {
	// newer becomes older when it is full.
	newer, older map[Batch]struct{}
}

// add notes a batch. It keeps two generations of the given size at most.
func (e *expired) add(next Batch, generation int) {
	if e.newer == nil || len(e.newer) >= generation {
		e.newer, e.older = map[Batch]struct{}{}, e.newer
	}
	e.newer[next] = struct{}{}
}

// continuedBy reports whether a batch directly follows the last stored one of an expired producer.
func (e *expired) continuedBy(b Batch) bool {
	_, newer := e.newer[b]
	_, older := e.older[b]
	return newer || older
}
