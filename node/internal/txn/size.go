package txn

const (
	// idBytes is the memory of a transactional id without an open transaction, apart from its name: its record, and its
	// entries in three maps that have just grown.
	idBytes = 288
	// nameCopies is how many copies of the name those maps can hold.
	nameCopies = 3
)

// measuredIDs is the number of transactional ids and the length of their names, as of the last count.
type measuredIDs struct{ ids, nameBytes int }

// StateBytes estimates the coordinator's memory. It reads all names only when their number has changed by an eighth.
func (c *Coordinator) StateBytes() int64 {
	n, m := len(c.known), &c.measured
	if max(n-m.ids, m.ids-n) > m.ids/8 {
		*m = measuredIDs{ids: n}
		for id := range c.known {
			m.nameBytes += len(id)
		}
	}
	return int64(n)*idBytes + nameCopies*int64(m.nameBytes)
}

// Creates reports whether a request would add a transactional id.
func (c *Coordinator) Creates(r Request) bool {
	q, initializes := r.(*InitRequest)
	return initializes && c.known[q.ID] == nil
}
