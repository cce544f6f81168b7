package txn

// ObserveRequest collects the coordinator's metrics.
type ObserveRequest struct{}

func (*ObserveRequest) transactionalID() string { return "" }

// Observed holds the coordinator's metrics.
type Observed struct {
	// States counts the transactional ids in each state.
	States [CompleteAbort + 1]int
	// Oldest is the start time of the oldest open transaction in Unix milliseconds, or -1 if none is open.
	Oldest int64
	// OldestID is the transactional id of that transaction, or the lowest of several.
	OldestID string
	// Unmarked counts the markers of decided transactions that are not written yet.
	Unmarked int
	// Tears are those that no operator has accepted.
	Tears []Tear
}

func (c *Coordinator) observe() *Observed {
	o := &Observed{Oldest: -1, Tears: c.tears()}
	//host:ordered sums, and a minimum
	for id, r := range c.known {
		o.States[r.state]++
		switch {
		case r.state == Ongoing:
			start := c.reportedStart(id, r)
			o.Offer(id, start)
		case r.state.preparing():
			o.Unmarked += len(c.of(id).unmarked)
		}
	}
	return o
}

// Ending is the outcome of a transaction.
type Ending uint8

// The outcomes. TimedOut and Fenced are aborts by the coordinator, after a timeout or because another
// producer instance started.
const (
	Committed Ending = iota
	Aborted
	TimedOut
	Fenced
)

// ended notes that a decision is applied; late says that the transaction's timeout was over.
func (c *Coordinator) ended(f *flight, late bool) {
	switch {
	case len(f.next.partitions) == 0: // nothing had begun
	case f.next.state == PrepareCommit:
		c.out.Ended = append(c.out.Ended, Committed)
	case f.tag != 0:
		c.out.Ended = append(c.out.Ended, Aborted)
	case late:
		c.out.Ended = append(c.out.Ended, TimedOut)
	default:
		c.out.Ended = append(c.out.Ended, Fenced)
	}
}

// Offer makes an open transaction the oldest if it is.
func (o *Observed) Offer(id string, start int64) {
	tied := start == o.Oldest && id < o.OldestID
	if o.Oldest < 0 || start < o.Oldest || tied {
		o.Oldest, o.OldestID = start, id
	}
}
