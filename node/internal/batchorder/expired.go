package batchorder

// expiredPerGeneration limits the record of expired producers to a few megabytes.
const expiredPerGeneration = 32768

// expired holds the next batch of each of the producers that a broker's replicas have discarded last. All earlier
// batches of such a producer are stored, so that batch overtakes none.
type expired struct {
	// newer becomes older when it is full.
	newer, older map[Batch]struct{}
}

func (e *expired) add(next Batch) {
	if e.newer == nil || len(e.newer) >= expiredPerGeneration {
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
