package txn

// generatedID is the producer ID that this leadership has last generated for a transactional ID.
type generatedID struct {
	producer int64
	// replaced is the producer ID that the transactional ID had before, or -1.
	replaced int64
}

// generateID returns a new producer ID for a transactional ID, whose record r may be nil.
func (c *Coordinator) generateID(id string, r *record) int64 {
	g := generatedID{producer: c.newID(), replaced: -1}
	if r != nil {
		g.replaced = r.producer
	}
	c.generated[id] = g
	return g.producer
}

// mayIssueNextEpoch reports whether a client may get the next epoch of the record's producer ID. If not, it gets a new ID.
//
// Only the leadership that has generated an ID issues its epochs. Any other knows the last epoch from the log alone, and the log may
// have returned to a snapshot: a running producer may already hold the next one.
func (c *Coordinator) mayIssueNextEpoch(id string, r *record) bool {
	g, ok := c.generated[id]
	return ok && g.producer == r.producer && r.epoch+1 < c.config.LastEpoch
}

// hasReplaced reports whether this leadership has replaced that producer ID of a transactional ID.
func (c *Coordinator) hasReplaced(id string, producer int64) bool {
	g, ok := c.generated[id]
	return ok && g.replaced == producer
}
