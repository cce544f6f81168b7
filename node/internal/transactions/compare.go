package transactions

import (
	"maps"
	"slices"

	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/internal/txn"
)

// comparedAtOnce limits the partitions of one evidenceCall.
const comparedAtOnce = 256

// comparer gets the evidence for the receipts that a coordinator had at its election. It is immutable, so the tasks that
// deliver markers share it.
type comparer struct {
	machine   *txnMachine
	receipts  []txn.Receipt
	producers []int64
	byPlace   map[txn.Place]pendingComparison
}

type pendingComparison struct {
	txn.Receipt
	// reported is set after the evidence was passed to the machine.
	reported *host.Future[struct{}]
}

func newComparer(m *txnMachine, receipts []txn.Receipt, producers []int64) *comparer {
	c := &comparer{machine: m, receipts: receipts, producers: producers, byPlace: map[txn.Place]pendingComparison{}}
	for _, r := range receipts {
		c.byPlace[r.Place] = pendingComparison{r, host.NewFuture[struct{}](m.service.broker.Host.Tasks)}
	}
	return c
}

// run compares all partitions. It ends when that is done, or with the leadership.
func (c *comparer) run() {
	pending := slices.Clone(c.receipts)
	c.machine.retry(func() bool {
		c.compare(pending)
		pending = slices.DeleteFunc(pending, func(r txn.Receipt) bool { return c.isCompared(r.Place) })
		return len(pending) == 0
	})
}

// ensureCompared reports whether a marker may go to a partition. It does not wait for run, which another leader may hold up.
func (c *comparer) ensureCompared(p txn.Place) bool {
	if c == nil || c.isCompared(p) {
		return true
	}
	c.compare([]txn.Receipt{c.byPlace[p].Receipt})
	return c.isCompared(p)
}

func (c *comparer) isCompared(p txn.Place) bool {
	pending, hadReceipt := c.byPlace[p]
	if !hadReceipt {
		return true
	}
	_, reported := pending.reported.Try()
	return reported
}

// compare makes one attempt for each receipt.
func (c *comparer) compare(receipts []txn.Receipt) {
	s := c.machine.service
	image, byLeader := s.broker.Store.Catalog(), map[int32][]txn.Receipt{}
	var missing []txn.Receipt
	for _, r := range receipts {
		if topic := storedTopic(image, r.Place); topic == nil {
			missing = append(missing, r)
		} else if leader, _, _, ok := s.broker.Cluster.PartitionLeader(topic, int(r.Place.Index)); ok {
			byLeader[leader] = append(byLeader[leader], r)
		}
	}
	for _, leader := range slices.Sorted(maps.Keys(byLeader)) {
		for some := range slices.Chunk(byLeader[leader], comparedAtOnce) {
			if _, over := c.machine.ended.Try(); over {
				return
			}
			found, err := s.evidenceCall().To(leader, &evidenceCall{some, c.producers}, markerTimeout)
			if err != nil {
				break
			}
			c.report(found)
		}
	}
	if len(missing) > 0 {
		c.reportDeleted(missing)
	}
}

// reportDeleted reports the partitions that the latest metadata lacks too.
func (c *comparer) reportDeleted(receipts []txn.Receipt) {
	b := c.machine.service.broker
	image, code := b.Cluster.ReadCatalog(b.Host.Clock.Now().Add(markerTimeout))
	if code != wire.ErrNone {
		return
	}
	var deleted []txn.Evidence
	for _, r := range receipts {
		if storedTopic(image, r.Place) == nil {
			deleted = append(deleted, txn.Evidence{Place: r.Place, Deleted: true})
		}
	}
	c.report(deleted)
}

// report passes evidence to the machine before it releases the markers, so the machine judges what preceded them.
func (c *comparer) report(found []txn.Evidence) {
	if len(found) == 0 {
		return
	}
	c.machine.report(found)
	for i := range found {
		if pending, asked := c.byPlace[found[i].Place]; asked {
			pending.reported.Set(struct{}{})
		}
	}
}

// storedTopic returns the topic of a partition, also a deleted one that can be restored, or nil.
func storedTopic(image *catalog.Image, p txn.Place) *catalog.Topic {
	topic, ok := image.StoredTopic(p.Topic)
	if !ok || int(p.Index) >= len(topic.Partitions) {
		return nil
	}
	return topic
}
