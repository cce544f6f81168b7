package shard

import (
	"millrace/net/wire"
	"millrace/node/host"
	"millrace/partition"
	"millrace/partition/queue"
)

// StateKind is a kind of state that a partition keeps in memory and in its checkpoints.
type StateKind int

// The kinds of state.
const (
	ProducerState StateKind = iota
	SegmentState
	AbortedState
	ExtentState
	QueueState
	// StateKinds is their number.
	StateKinds
)

var stateKinds = [StateKinds]struct {
	name string
	// memory is the memory for each encoded byte, including the copies that a checkpoint makes.
	memory float64
	// eighths is the usage of the budget from which large state of this kind stops growing. Producers stop first,
	// because any client can create them, and must not keep other topics from starting segments.
	eighths int64
	// guaranteed is the encoded size that a partition may always reach.
	guaranteed float64
}{
	ProducerState: {"producers", 2, 6, 12 << 10},
	SegmentState:  {"segments", 16, 7, 4 << 10},
	AbortedState:  {"aborted transactions", 8, 7, 4 << 10},
	ExtentState:   {"remote extents", 4, 7, 4 << 10},
	QueueState:    {"queues", 3, 7, 4 << 10},
}

func (k StateKind) String() string { return stateKinds[k].name }

// In a nearly full budget, a partition's state of one kind may grow to 1/smallStateDivisor of what is left, so that
// the partitions with much state stop first.
const smallStateDivisor = 64

// StateBudget limits the state of all partitions of a node. Only leaders consult it, before they propose: a committed
// entry is always applied. Any task may use it. A nil StateBudget is unlimited.
type StateBudget struct {
	limit int64
	// weights are the charges for one encoded byte. They exceed 1 if memory is scarcer than the WAL.
	weights [StateKinds]float64
	used    [StateKinds]*host.Counter
	// Refused counts the requests that were refused.
	Refused *host.Counter
}

// NewStateBudget returns a budget for walBytes of checkpoints and, unless it is 0, memoryBytes of memory.
func NewStateBudget(t host.Tasks, walBytes, memoryBytes int64) *StateBudget {
	b := &StateBudget{limit: walBytes, Refused: host.NewCounter(t)}
	for k := range StateKinds {
		b.used[k], b.weights[k] = host.NewCounter(t), 1
		if memoryBytes > 0 {
			b.weights[k] = max(1, stateKinds[k].memory*float64(walBytes)/float64(memoryBytes))
		}
	}
	return b
}

// Used returns the fraction of the budget that one kind of state takes.
func (b *StateBudget) Used(k StateKind) float64 { return float64(b.used[k].Peek()) / float64(b.limit) }

// TotalUsed returns the fraction of the budget that all state takes.
func (b *StateBudget) TotalUsed() float64 { return float64(b.total()) / float64(b.limit) }

// LimitedByMemory reports whether memory limits a kind of state, and not the WAL.
func (b *StateBudget) LimitedByMemory(k StateKind) bool { return b.weights[k] > 1 }

func (b *StateBudget) total() (sum int64) {
	for _, used := range b.used {
		sum += used.Peek()
	}
	return sum
}

// exceededBy reports whether a partition's state of one kind must stop growing.
func (b *StateBudget) exceededBy(p *hostedPartition, k StateKind) bool {
	// The coordinators limit their own state, and must be able to end transactions and to delete groups.
	if b == nil || p.settings.Internal || float64(p.charged[k]) < stateKinds[k].guaranteed*b.weights[k] {
		return false
	}
	total := b.total()
	if k != ProducerState {
		// Producers can exceed their part, as on a follower or after an upgrade. That must not stop plain writes.
		total -= max(b.used[ProducerState].Peek()-b.limit/8*stateKinds[ProducerState].eighths, 0)
	}
	return total >= b.limit/8*stateKinds[k].eighths && p.charged[k] >= (b.limit-total)/smallStateDivisor
}

// charge replaces what a partition is charged by the charges for some encoded sizes.
func (b *StateBudget) charge(p *hostedPartition, sizes [StateKinds]int64) {
	if b == nil {
		return
	}
	for k, size := range sizes {
		if charge := int64(float64(size) * b.weights[k]); charge != p.charged[k] {
			b.used[k].Add(charge - p.charged[k])
			p.charged[k] = charge
		}
	}
}

// chargeState brings the budget up to date with a partition.
func (s *partitions) chargeState(p *hostedPartition) {
	var sizes [StateKinds]int64
	if !p.dropped && s.o.State != nil {
		size := p.log.StateSize()
		// Checksums take no more memory than their encoding, so the weight of segments does not apply to them.
		checksums := int64(float64(size.Checksums) / s.o.State.weights[SegmentState])
		sizes = [StateKinds]int64{
			ProducerState: size.Producers, SegmentState: size.Segments + checksums, AbortedState: size.Aborted,
			ExtentState: size.Extents, QueueState: int64(s.queues.of(p.id).Size()),
		}
	}
	s.o.State.charge(p, sizes)
}

// releaseState returns the charges of a replica that has stopped.
func (s *partitions) releaseState() {
	for p := range s.all {
		s.o.State.charge(p, [StateKinds]int64{})
	}
}

// stateRefusal returns a retriable error if a partition may not add state of one of some kinds.
func (a *admitter) stateRefusal(p *hostedPartition, kinds ...StateKind) (Result, bool) {
	for _, k := range kinds {
		if a.o.State.exceededBy(p, k) {
			a.o.State.Refused.Add(1)
			message := "the broker's state is at its limit, and this partition has too many " + k.String() +
				": see `millrace cluster health`"
			return Result{Error: wire.ErrKafkaStorageError, Message: message}, true
		}
	}
	return Result{}, false
}

// refuseState fails a request that would add state of some kinds beyond the budget, and then returns true.
func (a *admitter) refuseState(q *request, kinds ...StateKind) bool {
	result, refused := a.stateRefusal(a.partitions.byID[q.partition], kinds...)
	if refused {
		a.noteRejection(q)
		q.answer(result)
	}
	return refused
}

// refuseProducerState is refuseState for the batch of an idempotent producer. An abort cannot be refused, so the limit
// on aborted transactions applies when a transaction begins.
func (a *admitter) refuseProducerState(q *request, p *hostedPartition, table *partition.Producers) bool {
	b, budget := &q.batch, a.o.State
	if budget.exceededBy(p, ProducerState) && table.Of(b.ProducerID).Epoch < 0 {
		return a.refuseState(q, ProducerState)
	}
	if b.Transactional() && budget.exceededBy(p, AbortedState) && table.OpenSince(b.ProducerID) < 0 {
		return a.refuseState(q, AbortedState)
	}
	return false
}

// grows reports whether an action whose spans reach up to end adds state. As in tooLarge, redeliveries and the
// deliveries of a queue without open records do not count, so that every queue can make progress.
func (s *queues) grows(id partition.ID, action *queue.Action, end int64) bool {
	q := s.of(id).Get(action.Group)
	if q == nil || action.Kind == queue.Again {
		return true
	}
	return action.Kind == queue.Take && end > q.Next && q.Len() > 0
}

// PartitionState is one kind of state of one partition.
type PartitionState struct {
	Partition partition.ID
	Kind      StateKind
	// Used is its fraction of the budget. Refusing is set if it may not grow.
	Used     float64
	Refusing bool
}

// LargestState returns the partition with the most state of one kind. false means that the shard has stopped.
func (s *Shard) LargestState(k StateKind) (*host.Future[PartitionState], bool) {
	return ask(s, func(r *replica) (largest PartitionState) {
		b, charged := r.o.State, int64(0)
		for p := range r.partitions.all {
			if p.charged[k] > charged {
				charged = p.charged[k]
				largest = PartitionState{p.id, k, float64(charged) / float64(b.limit), b.exceededBy(p, k)}
			}
		}
		return largest
	})
}
