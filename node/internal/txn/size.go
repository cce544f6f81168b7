package txn

const (
	// idBytes is the memory of a transactional id without an open transaction, apart from its name: its record, and its
	// entries in three maps that have just grown.
	idBytes = 288
	// nameCopies is how many copies of the name those maps can hold.
	nameCopies = 3
)

// store replaces the record of a transactional id, or removes it for nil, and charges the id to its creator.
func (c *Coordinator) store(id string, next *record) {
	previous := c.known[id]
	if next == nil {
		delete(c.known, id)
	} else {
		c.known[id] = next
	}
	if previous == nil || next == nil || previous.creator != next.creator {
		bytes := int64(idBytes + nameCopies*len(id))
		c.charge(previous, -bytes)
		c.charge(next, bytes)
	}
}

func (c *Coordinator) charge(r *record, bytes int64) {
	if r == nil {
		return
	}
	if c.charges == nil {
		c.charges = map[string]int64{}
	}
	c.charges[r.creator] += bytes
	if c.charges[r.creator] == 0 {
		delete(c.charges, r.creator)
	}
}

// TakeCharges returns by how much the memory of each creator's transactional ids has changed since the last call.
func (c *Coordinator) TakeCharges() map[string]int64 {
	charges := c.charges
	c.charges = nil
	return charges
}

// Creates reports whether a request would add a transactional id, and for which principal.
func (c *Coordinator) Creates(r Request) (principal string, creates bool) {
	if q, initializes := r.(*InitRequest); initializes {
		return q.Principal, c.known[q.ID] == nil
	}
	return "", false
}
