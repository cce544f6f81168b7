package txn

import (
	"cmp"
	"maps"
	"slices"

	"millrace/net/wire"
)

// TearKind is how a partition contradicts a coordinator.
type TearKind int8

// The kinds of tears. They are stored.
const (
	// PartitionBehind means that the partition has lost the offset before Tear.Offset, which it had after a marker.
	PartitionBehind TearKind = iota + 1
	// CoordinatorBehind means that a transaction has ended at or after Tear.Offset, and the coordinator has no record of that.
	CoordinatorBehind
	// Hanging means that a transaction is open from Tear.Offset on, and the coordinator will send it no marker.
	Hanging
)

// Tear is evidence that a partition and a coordinator are from different moments.
type Tear struct {
	Kind   TearKind
	Topic  string
	Index  int32
	Offset int64
	// ID is the transactional ID. It is empty for PartitionBehind.
	ID          string
	FoundMillis int64
}

// Evidence is what a partition's leader has found for a receipt.
type Evidence struct {
	// Receipt has the partition's present position.
	Receipt
	// Deleted means that the partition no longer exists. The other fields are then empty.
	Deleted bool `json:",omitempty"`
	// Topic is the present name. Renamed means that transactions may know the topic by another one.
	Topic   string
	Renamed bool `json:",omitempty"`
	// Lost means that the log does not have the receipt's position.
	Lost      bool    `json:",omitempty"`
	Producers []Trace `json:",omitempty"`
}

// Trace is what a partition has of one of the coordinator's producers.
type Trace struct {
	ProducerID int64
	Epoch      int16
	// CoordinatorEpoch is that of the last marker. Raised means that a marker has set Epoch, and no batch has followed.
	CoordinatorEpoch int32
	Raised           bool
	// Open is the first offset of its open transaction, or -1.
	Open int64
	// Ended is a lower limit for the number of transactions that have a batch after the receipt, and a marker.
	Ended int
}

// TearsRequest asks for the state of the comparisons. With Accept, the tears that it returns are cleared.
type TearsRequest struct{ Accept bool }

func (*TearsRequest) transactionalID() string { return "" }

// Comparisons is the response to a TearsRequest.
type Comparisons struct {
	Compared, Pending int
	Tears             []Tear
}

// comparison is the leader's state of the search for tears.
type comparison struct {
	// uncompared are the partitions whose receipts are still those of the election.
	uncompared map[Place]bool
	// atElection has the transactional IDs as they were then, by producer ID. It is released with the last comparison.
	atElection map[int64]electedRecord
	// saving has the pending appends that have only receipts, by token.
	saving map[uint64]save
}

type electedRecord struct {
	id string
	*record
}

// save is what follows an append of receipts: new tears are reported, or the acceptance of cleared ones gets its reply.
type save struct {
	found   []Tear
	tag     uint64
	reply   Response
	cleared map[Place]*Tear
}

func (c *Coordinator) beginComparison() {
	c.comparison = comparison{uncompared: map[Place]bool{}, atElection: map[int64]electedRecord{}, saving: map[uint64]save{}}
	if len(c.receipts) == 0 {
		return
	}
	for p := range c.receipts {
		c.uncompared[p] = true
	}
	for id, r := range c.known { //host:ordered a producer ID has one transactional ID
		c.atElection[r.producer] = electedRecord{id, r}
	}
}

// Uncompared returns the receipts that wait for Compared, and the sorted producer IDs whose traces it needs.
func (c *Coordinator) Uncompared() (receipts []Receipt, producers []int64) {
	for _, p := range slices.SortedFunc(maps.Keys(c.uncompared), comparePlaces) { //host:ordered the order compares the whole key
		receipts = append(receipts, Receipt{p, c.receipts[p].Position})
	}
	return receipts, slices.Sorted(maps.Keys(c.atElection))
}

// Compared judges the evidence for receipts of Uncompared. The caller must not send a marker to such a partition before it
// has reported its evidence, which that marker would change. Later evidence for the same partition is ignored.
//
// A deposed leader may find tears that are none. It cannot write them, and responses with tears are Final.
func (c *Coordinator) Compared(now Now, all []Evidence) Output {
	c.begin(now)
	var changed []Place
	var found []Tear
	for i := range all {
		e := &all[i]
		if !c.elected || !c.uncompared[e.Place] {
			continue
		}
		delete(c.uncompared, e.Place)
		was := c.receipts[e.Place]
		if e.Deleted {
			if was.tear == nil {
				delete(c.receipts, e.Place)
				changed = append(changed, e.Place)
			}
			continue
		}
		// The receipt moves to the present position, so that no later leader finds the same tear after it was accepted. If
		// the append fails, the log keeps the old receipt, which shows the tear again.
		tear := c.judge(e, was)
		c.receipts[e.Place] = receipt{e.Position, c.epoch, cmp.Or(was.tear, tear)}
		if tear != nil {
			changed = append(changed, e.Place)
			found = append(found, *tear)
		}
	}
	if len(c.uncompared) == 0 {
		c.atElection = nil
	}
	c.saveReceipts(changed, save{found: found})
	return c.end()
}

// judge returns a tear if the evidence contradicts the log, and otherwise nil.
func (c *Coordinator) judge(e *Evidence, r receipt) *Tear {
	found := func(kind TearKind, offset int64, id string) *Tear {
		return &Tear{Kind: kind, Topic: e.Topic, Index: e.Place.Index, Offset: offset, ID: id, FoundMillis: c.now.WallMillis}
	}
	if e.Lost {
		return found(PartitionBehind, r.End, "")
	}
	for _, t := range e.Producers {
		switch was, known := c.atElection[t.ProducerID]; {
		case !known:
		case t.endedUnknown(was.record, e, r):
			return found(CoordinatorBehind, r.End, was.id)
		case t.Open >= 0 && !t.awaitsMarker(c.known[was.id], e):
			return found(Hanging, t.Open, was.id)
		}
	}
	return nil
}

// endedUnknown reports whether the partition has a marker that the log does not account for. A completed transaction is
// below the receipt, and this leader has sent no marker yet. So only a transaction that was being ended at the election can
// have a marker after the receipt, and its producer cannot have begun the next one.
func (t *Trace) endedUnknown(was *record, e *Evidence, r receipt) bool {
	accounted := 0
	if was.state.preparing() && was.includes(e) && t.Open < 0 {
		accounted = 1
	}
	// An epoch stays in the partition after its tear was accepted, so a marker from before the receipt does not count.
	epochAhead := t.Raised && t.Epoch > was.epoch && t.CoordinatorEpoch >= r.epoch
	return t.Ended > accounted || epochAhead
}

// awaitsMarker reports whether the open transaction is the one of a record. That is the present record, since the transaction
// may have begun after the election. It cannot have been completed since, for want of a marker.
func (t *Trace) awaitsMarker(r *record, e *Evidence) bool {
	if r == nil || r.producer != t.ProducerID || r.epoch < t.Epoch {
		return false
	}
	return (r.state == Ongoing || r.state.preparing()) && r.includes(e)
}

// includes reports whether a partition may be part of the record's transaction.
func (r *record) includes(e *Evidence) bool {
	return e.Renamed || slices.Contains(r.partitions, Partition{e.Topic, e.Place.Index})
}

// tornPlaces returns the partitions that have a tear.
func (c *Coordinator) tornPlaces() (places []Place) {
	for p, r := range c.receipts {
		if r.tear != nil {
			places = append(places, p)
		}
	}
	slices.SortFunc(places, comparePlaces)
	return places
}

func (c *Coordinator) tears() (all []Tear) {
	for _, p := range c.tornPlaces() {
		all = append(all, *c.receipts[p].tear)
	}
	return all
}

// reportTears responds to a TearsRequest. An acceptance gets its response when it is in the log.
func (c *Coordinator) reportTears(tag uint64, accept bool) {
	reply := Response{Compared: &Comparisons{len(c.receipts) - len(c.uncompared), len(c.uncompared), c.tears()}}
	places := c.tornPlaces()
	if !accept || len(places) == 0 {
		c.reply(tag, reply)
		return
	}
	// They are cleared at once, or the next transaction's receipt would write them again.
	cleared := map[Place]*Tear{}
	for _, p := range places {
		r := c.receipts[p]
		cleared[p], r.tear = r.tear, nil
		c.receipts[p] = r
	}
	c.saveReceipts(places, save{tag: tag, reply: reply, cleared: cleared})
}

// settleSave handles the outcome of an append that has only receipts.
func (c *Coordinator) settleSave(token uint64, code wire.ErrorCode) {
	s := c.saving[token]
	delete(c.saving, token)
	if code == wire.ErrNone {
		c.out.Tears = s.found
		c.reply(s.tag, s.reply)
		return
	}
	for p, tear := range s.cleared { //host:ordered each restores its own entry
		if r, ok := c.receipts[p]; ok {
			r.tear = tear
			c.receipts[p] = r
		}
	}
	c.refuse(s.tag, code)
}
