package txn

// finish hands out the record that ends a decided transaction, whose partitions have their markers. What waits for that is handled
// as if the record were there already: its own record goes into the same batch, which spares the next transaction a write.
func (c *Coordinator) finish(id string, r *record) {
	l, done := c.of(id), r.complete(c.now.WallMillis)
	for !l.open && len(l.waiting) > 0 && c.handle(id, done, l.waiting[0]) {
		l.waiting = l.waiting[1:]
	}
	shared := l.open
	if !shared {
		c.append(id, done, 0, Response{})
	}
	batch := &c.out.Appends[len(c.out.Appends)-1]
	// The receipts must be in the log exactly if the end of the transaction is: see Compared.
	batch.Receipts = c.receiptRecords(l.marked)
	if !shared {
		return
	}
	first, err := done.encode(id)
	if err != nil {
		panic("txn: cannot encode the key of a stored transactional ID: " + err.Error())
	}
	batch.Records = append([]Record{first}, batch.Records...)
}
